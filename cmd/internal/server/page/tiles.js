// A pane that draws a large picture from tiles. It asks only for visible tiles, and shows those of other
// levels until they arrive.
import { request } from "./api.js";
import { element } from "./dom.js";

/**
 * @typedef {{width: number, height: number, downsample: number[]}} Level
 * @typedef {{levels: Level[], tile: number, stored_levels: number, sample_type: string, bands: string[],
 *   shown: number[], colours: boolean, separate: boolean, auto: boolean, notices: ?string[], advice: string}} Plane
 * @typedef {{error?: import("./api.js").Problem, progress?: number, range?: string[], notice?: ?string}} Report
 * @typedef {{path: string, query: string, level: number, left: number, top: number, downsample: number[]}} Place
 * @typedef {Place & Report & {image?: ImageBitmap, outdated?: boolean}} Tile
 */

const mostRequests = 5; // browsers open six connections to a server, and the page needs one for itself
const mostTiles = 192; // of 1 MiB each, unless more are visible
const mostBlur = 1.2; // pixels of the screen for a pixel of a level
const again = 1000; // milliseconds after which an unfinished tile is asked for again

export class Tiles {
  /** @type {Map<string, Tile>} by path; the one that was visible last comes last */
  kept = new Map();
  /** @type {Map<string, AbortController>} */
  requests = new Map();

  /** @param {(report: Report) => void} report gets the state of the visible tiles after each change */
  constructor(report) {
    this.report = report;
    this.canvas = element("canvas", { role: "img", "aria-label": "The picture" });
    this.element = element("div", { class: "pane", "aria-busy": "true" }, this.canvas);
  }

  /**
   * show changes the picture. The tiles that are drawn now stay until the new ones arrive.
   * @param {Plane} plane
   * @param {string} query
   */
  show(plane, query) {
    this.plane = plane;
    this.query = query;
  }

  // pause ends all requests until show is called.
  pause() {
    this.plane = undefined;
    this.element.ariaBusy = "true";
    this.ask([]);
  }

  clear() {
    this.former = undefined;
    this.canvas.width = 0;
  }

  /** @param {{x: number, y: number, zoom: number}} sight as in viewer.js */
  place(sight) {
    this.sight = sight;
    this.element.ariaBusy = "true";
    this.frame ??= requestAnimationFrame(() => {
      this.frame = undefined;
      if (this.plane) this.update();
    });
  }

  update() {
    const { canvas, element: pane, sight: { x, y, zoom } } = this;
    canvas.width = Math.round(pane.clientWidth * devicePixelRatio); // also erases it
    canvas.height = Math.round(pane.clientHeight * devicePixelRatio);
    this.scale = zoom * devicePixelRatio;
    this.origin = [Math.round(canvas.width / 2 - x * this.scale), Math.round(canvas.height / 2 - y * this.scale)];
    const fitting = this.plane.levels.findLastIndex((l) => Math.max(...l.downsample) * this.scale <= mostBlur);
    const wanted = this.visible(this.scale < 1 ? Math.max(0, fitting) : 0);
    const whole = this.visible(this.plane.levels.length - 1); // fills all gaps
    const places = new Map([...whole, ...wanted].map((p) => [p.path, p]));
    const found = (/** @type {Place[]} */ some) => some.map((p) => this.kept.get(p.path)).filter(Boolean);
    const tiles = found(wanted);
    const known = found([...places.values()]);
    this.ask([...places.values()].filter((p) => this.kept.get(p.path)?.outdated ?? !this.kept.has(p.path)));
    this.keep(known);
    if (tiles.length === wanted.length || known.some((t) => !isFinished(t))) this.former = this.query;
    this.draw(tiles, tiles.length < wanted.length || !tiles.every(isFinished));
    pane.ariaBusy = String(tiles.length < wanted.length || tiles.some((t) => t.progress !== undefined));
    /** @type {<K extends keyof Report>(key: K, some?: Tile[]) => Report[K]} */
    const first = (key, some = known) => some.find((t) => t[key] != null)?.[key];
    this.report({ error: first("error", tiles), progress: first("progress"), range: first("range"), notice: first("notice") });
  }

  /**
   * visible returns the places of a level's tiles on the screen, from the middle outwards.
   * @param {number} level
   * @returns {Place[]}
   */
  visible(level) {
    const { plane: { tile, levels }, query } = this;
    const { width, height, downsample } = levels[level];
    const [columns, rows] = [[width, this.canvas.width], [height, this.canvas.height]].map(([side, screen], i) => {
      const step = tile * downsample[i] * this.scale;
      const from = Math.max(0, Math.floor(-this.origin[i] / step));
      const to = Math.min(Math.ceil(side / tile), Math.ceil((screen - this.origin[i]) / step));
      return Array.from({ length: to - from }, (_, n) => ({ at: from + n, away: n - (to - from - 1) / 2 }));
    });
    return rows.flatMap((row) => columns.map((column) => ({
      path: `v1/view/tiles/${level}/${column.at}/${row.at}?${query}`, query, level, downsample,
      left: column.at * tile * downsample[0], top: row.at * tile * downsample[1], away: Math.hypot(column.away, row.away),
    }))).sort((a, b) => a.away - b.away);
  }

  /** @param {Place[]} missing replaces all earlier requests */
  ask(missing) {
    for (const [path, stop] of this.requests) {
      if (missing.some((p) => p.path === path)) continue;
      stop.abort();
      this.requests.delete(path);
    }
    for (const place of missing) {
      if (this.requests.size < mostRequests && !this.requests.has(place.path)) this.load(place);
    }
  }

  /** @param {Place} place */
  async load(place) {
    const stop = new AbortController();
    this.requests.set(place.path, stop);
    /** @type {Tile} */
    const tile = { ...place, ...await fetchTile(place.path, stop.signal).catch((error) => ({ error })) };
    if (stop.signal.aborted) {
      tile.image?.close();
      return;
    }
    this.requests.delete(place.path);
    this.drop(place.path);
    this.kept.set(place.path, tile);
    if (tile.progress !== undefined || tile.error?.retry > 0) {
      setTimeout(() => {
        tile.outdated = true;
        this.place(this.sight);
      }, tile.error ? tile.error.retry * 1000 : again);
    }
    this.place(this.sight);
  }

  /** @param {Tile[]} visible tiles stay; of the others, those that were seen last */
  keep(visible) {
    for (const tile of visible) {
      this.kept.delete(tile.path);
      this.kept.set(tile.path, tile);
    }
    for (const path of this.kept.keys()) {
      if (this.kept.size <= Math.max(mostTiles, visible.length)) break;
      this.drop(path);
    }
  }

  /** @param {string} path */
  drop(path) {
    this.kept.get(path)?.image?.close();
    this.kept.delete(path);
  }

  /**
   * @param {Tile[]} tiles of the fitting level
   * @param {boolean} gaps whether others must be drawn under them
   */
  draw(tiles, gaps) {
    const { canvas, scale, origin } = this;
    const age = (/** @type {Tile} */ t) => Number(t.query !== this.query);
    const others = gaps ? [...this.kept.values()].filter((t) => t.query === this.query || t.query === this.former) : [];
    const all = [...others.sort((a, b) => age(b) - age(a) || b.level - a.level), ...tiles].filter((t) => t.image);
    const context = canvas.getContext("2d");
    for (const { image, left, top, level, downsample: [across, down] } of all) {
      // Edges lie on whole pixels of the screen, or there would be seams.
      const [x, y, right, bottom] = [left, top, left + image.width * across, top + image.height * down]
        .map((v, i) => origin[i % 2] + Math.round(v * scale));
      if (right < 0 || bottom < 0 || x > canvas.width || y > canvas.height) continue;
      context.imageSmoothingEnabled = level > 0 || scale < 2;
      context.clearRect(x, y, right - x, bottom - y);
      context.drawImage(image, x, y, Math.max(1, right - x), Math.max(1, bottom - y));
    }
    const [{ width, height }] = this.plane.levels;
    const margins = [origin[1], canvas.width - origin[0] - Math.max(1, Math.round(width * scale)),
      canvas.height - origin[1] - Math.max(1, Math.round(height * scale)), origin[0]];
    canvas.style.clipPath = `inset(${margins.map((m) => `${Math.max(0, m) / devicePixelRatio}px`).join(" ")})`;
    canvas.classList.toggle("drawn", all.length > 0);
  }
}

/** @param {Tile} tile */
const isFinished = (tile) => !tile.error && tile.progress === undefined;

/**
 * fetchTile returns the image of a tile. While an overview is made, it has only the upper rows, or none.
 * @param {string} path
 * @param {AbortSignal} signal
 * @returns {Promise<Report & {image?: ImageBitmap}>}
 */
async function fetchTile(path, signal) {
  const answer = await request("GET", path, { signal });
  const header = (/** @type {string} */ name) => answer.headers.get(`Halorun-${name}`);
  const file = await answer.blob();
  return {
    image: file.size > 0 ? await createImageBitmap(file) : undefined, range: header("Stretch")?.split(/, ?/),
    progress: header("Progress") ? Number(header("Progress")) : undefined, notice: header("Damage"),
  };
}
