// @ts-check
// Asks the node for the state of all members' queues.

import {ask} from "./api.js";
import {POLL_TIMEOUT} from "./poll.js";

/** @param {boolean} withSamples @returns {Promise<import("./queue.js").Queues>} */
export async function askQueues(withSamples) {
  const own = JSON.parse(await ask("GET", `/db/queue?all${withSamples ? "&samples" : ""}`, POLL_TIMEOUT));
  return Object.entries({...own.other_nodes, [own.node]: own}).sort();
}
