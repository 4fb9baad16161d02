// Puts the pages together: which one is shown, and in which colours.

import {startActivity} from "./activity.js";
import {startBackup} from "./backup.js";
import {startData} from "./data.js";
import {canReadCatalog} from "./data_catalog.js";
import {outage} from "./health.js";
import {startHistory} from "./history.js";
import {byId} from "./page.js";
import {startQuery} from "./query.js";
import {startQueue} from "./queue.js";
import {startRestore} from "./restore.js";
import {startSchema} from "./schema.js";
import {startStatus} from "./status.js";

function startTheme() {
  const root = document.documentElement;
  byId("theme").addEventListener("click", () => {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    const next = (root.dataset.theme ?? system) === "dark" ? "light" : "dark";
    root.dataset.theme = next;
    try {
      localStorage.setItem("theme", next);  // for early.js
    } catch {
      // The browser keeps nothing: the choice lasts until the page is closed.
    }
  });
}

// `open` has what to do with the parameters of its URL when a page is opened, by its name.
function startPages(open) {
  const show = async () => {
    const {hash} = location;
    const [wanted, parameters] = hash.slice(1).split(/\?(.*)/);
    const sections = [...document.querySelectorAll("main > section")];
    const page = sections.some((section) => section.id === wanted) ? wanted
      : await canReadCatalog() ? "data" : "status";
    if (location.hash !== hash) return;  // the user has chosen a page meanwhile
    const wasHidden = byId(page).hidden;
    for (const section of sections) section.hidden = section.id !== page;
    for (const link of document.querySelectorAll("nav a")) {
      if (link.hash.split("?")[0] === `#${page}`) link.setAttribute("aria-current", "page");
      else link.removeAttribute("aria-current");
    }
    if (wasHidden) scrollTo(0, 0);  // the browser does not go to a section that was hidden
    open[page]?.(page === wanted ? parameters : undefined);
  };
  addEventListener("hashchange", show);
  // These pages do not poll, so they would keep their old values, or their error.
  outage.addEventListener("end", () => {
    if (["data", "schema", "history"].some((page) => !byId(page).hidden)) show();
  });
  show();
}

startTheme();
startBackup();
startRestore();
startPages({data: startData(), status: startStatus(), query: startQuery(), activity: startActivity(),
            queue: startQueue(), schema: startSchema(), history: startHistory()});
