// Requests that a node answers from its history. They may take minutes.

import {ask} from "./api.js";
import {button, byId, duration, element} from "./page.js";

const POLL_EVERY_MS = 500;
const NOT_FOUND = 404;

// `path` with these parameters, except those that are empty or false, and with the page's choice of
// the member that answers.
export function historyPath(path, parameters = {}) {
  const query = Object.entries({...parameters, noleader: byId("history-here").checked})
    .filter(([, value]) => value)
    .map(([name, value]) => (value === true ? name : `${name}=${encodeURIComponent(value)}`));
  return query.length ? `${path}?${query.join("&")}` : path;
}

// Runs the jobs of one form, one at a time, and shows their progress below it.
export class JobRunner {
  #form;

  constructor(form) { this.#form = form; }

  get isBusy() { return this.#form.querySelector("fieldset").disabled; }

  // Returns the result of `send(signal)`. Cancel closes the connection, which ends the job on the node.
  async run(send) {
    const stopper = new AbortController();
    const {signal} = stopper;
    const path = historyPath("/db/history/jobs");
    const jobs = async () => JSON.parse(await ask("GET", path, {signal})).jobs;
    const view = this.#begin(() => stopper.abort(new Error("Cancelled.")));
    try {
      // A node without this route would ignore `at`, and return the present.
      const earlier = await jobs().catch((failure) => {
        throw failure.status === NOT_FOUND ? new Error("This node does not support history.") : failure;
      });
      const newest = Math.max(0, ...earlier.map((job) => job.id));
      const poll = async () => {
        if (signal.aborted) return;
        // The job's own request reports a failure of the node.
        const job = (await jobs().catch(() => [])).find((each) => each.id > newest);
        if (job) view.show(job);
        setTimeout(poll, POLL_EVERY_MS);
      };
      setTimeout(poll, POLL_EVERY_MS);
      return await send(signal);
    } finally {
      stopper.abort();
      view.end();
    }
  }

  #begin(cancel) {
    const fields = this.#form.querySelector("fieldset");
    const focused = document.activeElement;
    const bar = element("progress", {"aria-label": "Progress"});
    const text = element("small", {role: "status"}, "Running");
    const line = element("p", {class: "buttons job"}, bar, button("Cancel", cancel), text);
    fields.disabled = true;
    this.#form.after(line);
    return {
      show({job, phase, done, total, seconds}) {
        text.textContent = `${job}: ${phase}, ${duration(seconds * 1000)}`;
        if (total) bar.value = done / total;
        else bar.removeAttribute("value");
      },
      end() {
        line.remove();
        fields.disabled = false;
        if (document.activeElement === document.body) focused.focus({preventScroll: true});
      },
    };
  }
}
