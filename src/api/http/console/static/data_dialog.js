// @ts-check
// The frame of the Data page's dialogs.

import {element} from "./page.js";

/**
 * Shows a modal dialog, which removes itself when it closes.
 * @param {string} id @param {string} title
 * @param {{body: HTMLElement, trouble: HTMLElement, buttons: (HTMLElement | string)[]}} parts
 * @returns {HTMLDialogElement}
 */
export function showDialog(id, title, {body, trouble, buttons}) {
  const dialog = element(
    "dialog",
    {id, class: "data-dialog", "aria-label": title, close: () => dialog.remove()},
    element("h2", {}, title),
    body,
    trouble,
    element("p", {class: "buttons"}, ...buttons),
  );
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * A place for `attempt` of page.js.
 * @returns {HTMLElement}
 */
export const troubleLine = () => element("p", {class: "error", role: "alert", hidden: true});
