// The jobs of the user, with their results.
import { getJSON } from "./api.js";
import { byId } from "./dom.js";
import { Job } from "./job.js";
import { attempt } from "./notices.js";

const atATime = 20; // jobs; each takes a request
const jobs = new Map(); // by ID
let limit = atATime;

// loadResults shows the latest jobs. Each job then updates itself.
export async function loadResults() {
  limit = atATime;
  await list();
  await load([...jobs.values()]);
}

const load = (some) => Promise.all(some.map((job) => job.load()));
const loadMissing = () => attempt(async () => load(await list()));

byId("older").addEventListener("click", () => {
  limit += atATime;
  loadMissing();
});

function deleted() {
  byId("results-title").focus();
  loadMissing();
}

// list shows the jobs up to the limit, the latest first. It returns those that were not shown before.
async function list() {
  const { jobs: latest, total } = await getJSON(`v1/jobs?limit=${limit}`);
  const ids = new Set(latest.map((j) => j.id));
  for (const [id, job] of jobs) {
    if (ids.has(id)) continue;
    job.close();
    jobs.delete(id);
  }
  const added = [];
  let older = null;
  for (const j of latest) {
    if (!jobs.has(j.id)) {
      const job = new Job(j, deleted);
      jobs.set(j.id, job);
      byId("jobs").insertBefore(job.element, older);
      added.push(job);
    }
    older = jobs.get(j.id).element;
  }
  byId("no-jobs").hidden = total > 0;
  byId("older").hidden = total === jobs.size;
  return added;
}
