// Starts operations on the boards, and follows them until they end.

import {call, onBoard} from "./api.js";
import {redraw} from "./dom.js";
import {pathOf} from "./router.js";
import {isReadOnly} from "./session.js";
import {boards, invalidateAll} from "./store.js";

const FORGOTTEN = {
  running: false, question: "", outcome: "", message: "Its board has no record of it any more.",
};

/** One operation, as this page knows it. */
export class Operation {
  /** @type {Job | undefined} */
  job;
  /** Why its board did not answer the last request. */
  error = "";
  /** Whether the owner has seen how it ended. */
  isSeen = false;
  /** Whether this page has seen it run. */
  wasRunning = false;
  #answered = "";

  /**
   * @param {string} board Empty during the set-up.
   * @param {string} id
   */
  constructor(board, id) {
    this.board = board;
    this.id = id;
    this.path = pathOf("history", board, id);
    this.ended = this.#follow();
  }

  /** @param {string} action */
  async post(action) {
    await call(onBoard(`job/${action}`, this.board), {id: this.id});
    await this.#refresh();
  }

  /** @type {(question: string, yes: boolean) => Promise<void>} */
  async answer(question, yes) {
    await call(onBoard("job/answer", this.board), {question, yes});
    this.#answered = question;
    await this.#refresh();
  }

  /** @returns {Promise<Job>} */
  async #load() {
    const last = isReadOnly() ? undefined : await call(onBoard("job", this.board));
    if (last?.id === this.id) return last;
    const past = await call(this.path.slice(1)).catch((error) => {
      if (error.status !== 404) throw error;
      return {title: "Operation", lines: [""], ...this.job, ...FORGOTTEN};
    });
    // Only a board's last operation has a file, and can be resumed.
    return {...past, download: "", mayRetry: false};
  }

  async #refresh() {
    const before = this.job;
    try {
      const job = await this.#load();
      // A board of release 0.3.0 has the answers only in its lines.
      job.declined ??= job.lines.at(-1) === "no";
      job.confirmed ??= job.lines.includes("yes");
      if (job.question === this.#answered) job.question = "";
      if (this.job === before) this.job = job;
      this.wasRunning ||= job.running;
      this.error = "";
    } catch (error) {
      this.error = error.message;
    }
    redraw();
  }

  async #follow() {
    for (;;) {
      const began = performance.now();
      await this.#refresh();
      if (this.job && !this.job.running) break;
      // A board that is busy is asked less often.
      const pause = this.error ? 3000 : Math.min(3000, 500 + 2 * (performance.now() - began));
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
    invalidateAll();
    return this.job;
  }
}

/** @type {Map<string, Operation>} */
const followed = new Map();

/** @type {(board: string, id: string) => Operation} */
export function operationOf(board, id) {
  const key = `${board}/${id}`;
  if (!followed.has(key)) followed.set(key, new Operation(board, id));
  return followed.get(key);
}

/** @type {(job: Job) => boolean} */
export const needsOwner = ({id, running}) =>
  running || boards().some(({console: state}) => state?.jobID === id && state.unsavedFile);

/** Those that run, wait for the owner or have ended unseen, whichever browser began them. */
export function openOperations() {
  for (const {name, console: state} of boards()) {
    if (state?.jobRunning || state?.unsavedFile) operationOf(name, state.jobID);
  }
  return [...followed.values()].filter(({board, job, isSeen}) =>
    job && boards().some(({name}) => name === board) && (needsOwner(job) || !isSeen));
}

/** @type {(request: object, board?: string) => Promise<Operation>} */
export async function startOperation(request, board) {
  const job = await call(onBoard("job", board), request);
  return operationOf(job.board, job.id);
}

/**
 * The board that should run an operation which may stop the board `name`.
 * @type {(name: string) => string | undefined}
 */
export const otherConsole = (name) =>
  boards().find((board) => board.name !== name && board.console?.passwordID)?.name;
