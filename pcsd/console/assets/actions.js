// Dialogs, and moving resources by drag or keyboard. The server renders every step.

import { refresh } from "./live.js";

const TOAST_MS = 6000;
const NO_ANSWER = "The node did not answer. Check the state of the cluster before you try again.";

const csrfToken = document.querySelector("meta[name=csrf-token]").content;
let toastTimer;
let dragged = null;

function toast(text) {
  const element = document.getElementById("toast");
  element.textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => element.replaceChildren(), TOAST_MS);
}

// Each action has its own dialog, so a slow command can be dismissed and still report its failure.
function open(name, fields) {
  document.querySelector("dialog[open]")?.close();
  const dialog = document.createElement("dialog");
  dialog.setAttribute("aria-labelledby", "dialog-title");
  dialog.innerHTML = `<form><h2 id="dialog-title">Asking the cluster</h2><div class="body"></div>
    <div class="buttons"><button type="button" data-close>Cancel</button></div></form>`;
  dialog.addEventListener("close", () => dialog.remove());
  dialog.addEventListener("submit", (event) => {
    event.preventDefault();
    const values = new URLSearchParams(new FormData(event.target));
    values.set("step", event.submitter.value);
    if (!dialog.hasAttribute("aria-busy")) send(dialog, name, values);
  });
  document.body.appendChild(dialog).showModal();
  send(dialog, name, new URLSearchParams(fields));
}

async function send(dialog, name, values) {
  const isChange = values.get("step") === "apply";
  values.set("csrf", csrfToken);
  dialog.setAttribute("aria-busy", "true");
  // Closing does not take the command back.
  if (isChange) dialog.querySelector("[data-close]").textContent = "Close";
  try {
    const response = await fetch(`/ui/dialog/${name}`, { method: "POST", body: values });
    const text = await response.text();
    if (response.headers.get("content-type")?.startsWith("text/html")) dialog.innerHTML = text;
    else showError(dialog, text);
  } catch {
    showError(dialog, NO_ANSWER);
  }
  dialog.removeAttribute("aria-busy");
  if (isChange) refresh();
  const done = dialog.querySelector("[data-done]");
  if (done) return finish(dialog, done.textContent, name, values.get("id"));
  if (isChange && !dialog.open) document.body.appendChild(dialog).showModal();
  const candidates = ["[aria-invalid]", ".field :is(input, select, textarea)", "button"];
  candidates
    .map((selector) => dialog.querySelector(selector))
    .find(Boolean)
    ?.focus();
}

function finish(dialog, message, name, id) {
  dialog.close();
  toast(message);
  const isPageGone =
    ["delete", "ungroup", "unclone"].includes(name) && new URLSearchParams(location.search).get("id") === id;
  if (isPageGone) location.assign("/ui/resources");
  if (name === "move") document.querySelector(`.tiles > [data-key="${CSS.escape(id)}"] a`)?.focus();
}

function showError(dialog, text) {
  const notice = Object.assign(document.createElement("p"), {
    className: "notice bad",
    role: "alert",
    textContent: text,
  });
  dialog.querySelector("[role=alert]")?.remove();
  dialog.querySelector(".body").prepend(notice);
}

document.addEventListener("click", ({ target }) => {
  target.closest("[data-close]")?.closest("dialog").close();
  const button = target.closest("[data-dialog]");
  if (button) open(button.dataset.dialog, button.dataset.fields);
});

document.addEventListener("keydown", (event) => {
  const tile = event.target.closest("[data-move]");
  if (!tile || event.key.toLowerCase() !== "m" || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  open("move", { id: tile.dataset.move });
});

function dropTarget(event) {
  const node = event.target.closest?.("[data-node]");
  return dragged?.isConnected && node && !node.contains(dragged) ? node : null;
}

function highlight(node) {
  document.querySelector(".drop")?.classList.remove("drop");
  node?.classList.add("drop");
}

document.addEventListener("dragstart", (event) => {
  dragged = event.target.closest?.("[data-move]");
  if (!dragged) return;
  event.dataTransfer.effectAllowed = "move";
  event.dataTransfer.setData("text/plain", dragged.dataset.move);
  event.dataTransfer.setDragImage(dragged, 20, 20);
});

for (const type of ["dragenter", "dragover"]) {
  document.addEventListener(type, (event) => {
    const node = dropTarget(event);
    highlight(node);
    if (node) event.preventDefault();
  });
}

document.addEventListener("drop", (event) => {
  const node = dropTarget(event);
  if (!node) return;
  event.preventDefault();
  open("move", { id: dragged.dataset.move, node: node.dataset.node, step: "review" });
});

document.addEventListener("dragend", () => {
  dragged = null;
  highlight(null);
});
