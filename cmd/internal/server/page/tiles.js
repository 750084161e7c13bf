// A pane that draws a large image or its labels from tiles. It asks only for visible tiles, and shows those of other
// levels until they arrive.
import { request } from "./api.js";
import { element } from "./dom.js";

/**
 * @typedef {{width: number, height: number, downsample: number[]}} Level
 * @typedef {{levels: Level[], tile: number, stored_levels: number, sample_type: string, bands: string[],
 *   image: import("./channels.js").Bands, show: import("./channels.js").Channel[], colours: boolean, notices: ?string[],
 *   advice: string, map: ?{crs?: string, geotransform?: number[]}, pixel_size: ?{x: number, y: number, unit: string},
 *   metres: number}} Plane
 * @typedef {{levels: Level[], tile: number, route: string, query: string}} Source
 * @typedef {{error?: import("./api.js").Problem, progress?: number, notice?: ?string}} Report
 * @typedef {{path: string, query: string, level: number, left: number, top: number, downsample: number[]}} Place
 * @typedef {Place & Report & {image?: ImageBitmap, outdated?: boolean}} Tile
 */

const mostRequests = 5; // browsers open six connections to a server, and the page needs one for itself
const mostTiles = 192; // of 1 MiB each, unless more are visible
const mostBlur = 1.2; // pixels of the screen for a pixel of a level
const steady = 300; // milliseconds for which requests are not replaced, so that a moving slider shows something
const again = 1000; // milliseconds after which an unfinished tile is asked for again

export class Tiles {
  /** @type {Map<string, Tile>} by path; the one that was visible last comes last */
  kept = new Map();
  /** @type {Map<string, AbortController>} */
  requests = new Map();

  /**
   * @param {(report: Report) => void} report gets the state of the visible tiles after each change
   * @param {boolean} labels have a level for each power of 2, and are never smoothed
   */
  constructor(report, labels = false) {
    this.report = report;
    this.labels = labels;
    this.canvas = element("canvas", { role: "img", "aria-label": labels ? "Labels" : "The image" });
    this.element = element("div", { class: "pane", "aria-busy": "true" }, this.canvas);
  }

  /**
   * show changes the image. The tiles that are drawn now stay until the new ones arrive.
   * @param {Source} source
   */
  show(source) {
    this.next = source;
  }

  // clear shows nothing, and ends all requests until show is called.
  clear() {
    this.next = this.source = this.former = undefined;
    this.canvas.width = 0;
    this.element.ariaBusy = "false";
    this.ask([]);
  }

  /** @param {{x: number, y: number, zoom: number}} sight as in viewer.js */
  place(sight) {
    this.sight = sight;
    this.element.ariaBusy = "true";
    this.frame ??= requestAnimationFrame(() => {
      this.frame = undefined;
      if (this.next) this.update();
    });
  }

  update() {
    if (this.next.query === this.query || this.requests.size === 0 || !(performance.now() < this.since + steady)) {
      if (this.next.query !== this.query) this.since = performance.now();
      this.source = this.next;
      this.query = this.next.query;
    } else {
      setTimeout(() => this.place(this.sight), steady);
    }
    const { canvas, element: pane, sight: { x, y, zoom } } = this;
    canvas.width = Math.round(pane.clientWidth * devicePixelRatio); // also erases it
    canvas.height = Math.round(pane.clientHeight * devicePixelRatio);
    this.scale = zoom * devicePixelRatio;
    this.origin = [Math.round(canvas.width / 2 - x * this.scale), Math.round(canvas.height / 2 - y * this.scale)];
    const { levels } = this.source;
    const fitting = levels.findLastIndex((l) => Math.max(...l.downsample) * this.scale <= mostBlur);
    // No pixel of an outline is smaller than one of the screen, so none is skipped.
    this.level = this.labels ? Math.ceil(-Math.log2(this.scale) - 1e-9) : Math.max(0, this.scale < 1 ? fitting : 0);
    const wanted = this.visible(this.level);
    const whole = this.labels ? [] : this.visible(levels.length - 1); // fills all gaps
    const places = new Map([...whole, ...wanted].map((p) => [p.path, p]));
    const found = (/** @type {Place[]} */ some) => some.map((p) => this.kept.get(p.path)).filter(Boolean);
    const tiles = found(wanted);
    const known = found([...places.values()]);
    this.ask([...places.values()].filter((p) => this.kept.get(p.path)?.outdated ?? !this.kept.has(p.path)));
    this.keep(known);
    if (tiles.length === wanted.length || known.some((t) => !isFinished(t))) this.former = this.query;
    this.draw(tiles, tiles.length < wanted.length || !tiles.every(isFinished));
    pane.ariaBusy = String(this.source !== this.next || tiles.length < wanted.length || tiles.some((t) => t.progress !== undefined));
    /** @type {<K extends keyof Report>(key: K, some?: Tile[]) => Report[K]} */
    const first = (key, some = known) => some.find((t) => t[key] != null)?.[key];
    this.report({ error: first("error", tiles), progress: first("progress"), notice: first("notice") });
  }

  /**
   * visible returns the places of a level's tiles on the screen, from the middle outwards.
   * @param {number} level
   * @returns {Place[]}
   */
  visible(level) {
    const { tile, levels, route, query } = this.source;
    const step = 2 ** level;
    const { width, height, downsample } = this.labels ? { width: levels[0].width / step, height: levels[0].height / step, downsample: [step, step] } : levels[level];
    const [columns, rows] = [[width, this.canvas.width], [height, this.canvas.height]].map(([side, screen], i) => {
      const each = tile * downsample[i] * this.scale;
      const from = Math.max(0, Math.floor(-this.origin[i] / each));
      const to = Math.min(Math.ceil(side / tile), Math.ceil((screen - this.origin[i]) / each));
      return Array.from({ length: to - from }, (_, n) => ({ at: from + n, away: n - (to - from - 1) / 2 }));
    });
    return rows.flatMap((row) => columns.map((column) => ({
      path: `${route}/${level}/${column.at}/${row.at}?${query}`, query, level, downsample,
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
      if (this.kept.size <= Math.max(this.labels ? mostTiles / 3 : mostTiles, visible.length)) break;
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
    const near = (/** @type {Tile} */ t) => !this.labels || Math.abs(t.level - this.level) <= 2;
    const others = gaps ? [...this.kept.values()].filter((t) => near(t) && [this.query, this.former].includes(t.query)) : [];
    const all = [...others.sort((a, b) => age(b) - age(a) || b.level - a.level), ...tiles].filter((t) => t.image);
    const context = canvas.getContext("2d");
    for (const { image, left, top, level, downsample: [across, down] } of all) {
      // Edges lie on whole pixels of the screen, or there would be seams.
      const [x, y, right, bottom] = [left, top, left + image.width * across, top + image.height * down]
        .map((v, i) => origin[i % 2] + Math.round(v * scale));
      if (right < 0 || bottom < 0 || x > canvas.width || y > canvas.height) continue;
      context.imageSmoothingEnabled = !this.labels && (level > 0 || scale < 2);
      context.clearRect(x, y, right - x, bottom - y);
      context.drawImage(image, x, y, Math.max(1, right - x), Math.max(1, bottom - y));
    }
    const [{ width, height }] = this.source.levels;
    const margins = [origin[1], canvas.width - origin[0] - Math.max(1, Math.round(width * scale)),
      canvas.height - origin[1] - Math.max(1, Math.round(height * scale)), origin[0]];
    canvas.style.clipPath = `inset(${margins.map((m) => `${Math.max(0, m) / devicePixelRatio}px`).join(" ")})`;
    canvas.classList.toggle("drawn", all.length > 0 && !this.labels);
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
    image: file.size > 0 ? await createImageBitmap(file) : undefined,
    progress: header("Progress") ? Number(header("Progress")) : undefined, notice: header("Damage"),
  };
}
