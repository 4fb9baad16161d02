// @ts-check
// Sends the staged changes to the node: as a dry run, or as one write that takes effect at most once.

import {Failure, inPlainEnglish, run} from "./api.js";
import {stage} from "./data_stage.js";
import {CONFLICT, IGNORED, stepsOf} from "./data_write.js";

/** @import {Change} from "./data_stage.js" */
/** @typedef {Record<string, {insert?: number, update?: number, delete?: number}>} Counts rows, by table */
/** @typedef {{changes: Counts, warnings?: string[]}} Effects with those of cascades and triggers */

const SAVE_WAIT_MS = 60000;

/** A statement has failed, so nothing is stored. */
export class Rejection extends Error {
  /** @param {string} error @param {Change | undefined} change */
  constructor(error, change) {
    super(
      error.includes(CONFLICT)
        ? "Conflict: another client has changed or deleted this row."
        : error.includes(IGNORED)
          ? "A trigger, a constraint or another staged change keeps this from taking effect."
          : error,
    );
    this.isConflict = error.includes(CONFLICT);
    this.change = change;
  }
}

/** @param {string} path @param {{key?: string, signal?: AbortSignal}} [options] */
async function send(path, options, isRetry = false) {
  const steps = stepsOf(stage.changes);
  const reply = await run(
    path,
    steps.map(({statement}) => statement),
    {...options, mayFail: true},
  );
  /** @type {{error?: string}[]} */
  const results = reply.results ?? [];
  results.forEach(({error}, i) => {
    if (error) throw new Rejection(error, steps[i]?.change);
  });
  // A dry run has `changes`. That a retry is not stored says nothing about the first attempt.
  const isRolledBack = reply.changes || (reply.isNotStored && (!isRetry || reply.isReplayed));
  if (reply.error && isRolledBack) throw new Rejection(reply.error, undefined);
  if (reply.error) throw new Error(inPlainEnglish(reply.error));
  return reply;
}

/** @returns {Promise<Effects>} */
export async function dryRun() {
  const {changes, warnings} = await send("/db/dry-run?transaction");
  return {changes, warnings};
}

/**
 * If this throws and `stage.isSent` holds, it is safe to call it again.
 * @returns {Promise<string>} the write's name
 */
export async function saveChanges() {
  const isRetry = stage.isSent;
  try {
    const reply = await send(
      "/db/request?transaction&raft_index",
      {
        key: stage.markSent(),
        signal: AbortSignal.timeout(SAVE_WAIT_MS),
      },
      isRetry,
    );
    stage.clear();
    return String(reply.raft_index);
  } catch (error) {
    // That a retry is refused says nothing about the first attempt.
    const isRefused = error instanceof Failure && [400, 401, 403, 413].includes(error.status) && !isRetry;
    if (error instanceof Rejection || isRefused) stage.markRejected();
    throw error;
  }
}
