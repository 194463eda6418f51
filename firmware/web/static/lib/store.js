// The cluster's data. A route is polled for as long as a live region reads it.

import {call} from "./api.js";
import {redraw} from "./dom.js";

/** Data are stale once their next answer is overdue by this much. */
const OVERDUE_MS = 6000;

/** @template T */
export class Resource {
  /** @type {T | undefined} */
  value;
  error = "";
  loadedAt = 0;
  #dueAt = 0;
  #isLoading = false;

  /**
   * @param {string} path
   * @param {number} intervalSeconds
   */
  constructor(path, intervalSeconds) {
    this.path = path;
    this.intervalMs = 1000 * intervalSeconds;
  }

  get isStale() {
    const isOverdue = Date.now() - this.loadedAt > this.intervalMs + OVERDUE_MS;
    return this.value !== undefined && (isOverdue || this.error !== "");
  }

  /** The last value, if there is one. Asks for the next when that is due. */
  read() {
    if (!this.#isLoading && !document.hidden && performance.now() >= this.#dueAt) this.#poll();
    return this.value;
  }

  async load() {
    this.value = await call(this.path);
    this.error = "";
    this.loadedAt = Date.now();
    return this.value;
  }

  invalidate() {
    this.#dueAt = 0;
  }

  async #poll() {
    this.#isLoading = true;
    await this.load().catch((error) => this.error = error.message);
    this.#isLoading = false;
    this.#dueAt = performance.now() + Math.min(this.intervalMs, this.error ? 3000 : Infinity);
    redraw();
  }
}

/** @type {Map<string, Resource<any>>} */
const resources = new Map();

/** @type {(path: string, intervalSeconds: number) => Resource<any>} */
export function resource(path, intervalSeconds) {
  if (!resources.has(path)) resources.set(path, new Resource(path, intervalSeconds));
  return resources.get(path);
}

export function invalidateAll() {
  for (const each of resources.values()) each.invalidate();
  redraw();
}

/** @type {Resource<Status>} */
export const status = resource("status", 2);
/** @type {Resource<Settings>} */
export const settings = resource("settings", 30);
/** @type {Resource<{jobs: Job[], absent: string[]}>} */
export const pastJobs = resource("history", 15);
/** @type {Resource<{apps: App[], unusedClaims?: string[]}>} */
export const applications = resource("apps", 10);
/** @type {Resource<{items: ClusterEvent[], truncated: boolean}>} */
export const events = resource("events", 3);

export const boards = () => status.value?.boards ?? [];
export const localName = () => boards().map((board) => board.console?.localName).find(Boolean);
/** @type {(board: Board) => boolean} */
export const answers = (board) => board.state !== "unreachable";

/** @type {(name: string) => Setting | undefined} */
export const settingOf = (name) => settings.value?.settings.find((each) => each.name === name);
/** @type {(name: string) => boolean} */
export const isSet = (name) => Object.keys(settingOf(name).values).length > 0;
/** @type {(name: string) => string} */
export const valueOf = (name) =>
  Object.values(settingOf(name).values)[0] ?? settingOf(name).default;
