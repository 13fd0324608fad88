// Keeps the parts of a page that are marked `data-live` up to date, runs the copy buttons, shows that an action has
// begun, ignores a double click, and warns before an edit is lost. Every page and form also works without it.
"use strict";

const REFRESH_MS = 2000;
// A page says how old it is once it has missed three updates.
const LATE_AFTER_MS = 3 * REFRESH_MS;
const REFRESH_TIMEOUT_MS = 10000;
// A whole page also reads from the server.
const PAGE_TIMEOUT_MS = 30000;
// An action leads to its next page within this time.
const ACTION_MS = 10000;
// A quicker action needs no sign that it has begun.
const NOTICEABLE_MS = 400;

// Changes a node only where it differs, so that focus, selected text, scroll positions and open details stay.
function patch(node, wanted) {
  // A form is replaced as a whole, so that a click which has begun on one button never sends another's fields.
  if (node.nodeName !== wanted.nodeName || (node.nodeName === "FORM" && !node.isEqualNode(wanted))) {
    node.replaceWith(wanted);
  } else if (node.nodeType !== Node.ELEMENT_NODE) {
    if (node.nodeValue !== wanted.nodeValue) node.nodeValue = wanted.nodeValue;
  } else if (!node.isEqualNode(wanted)) {
    for (const name of node.getAttributeNames()) {
      if (name !== "open" && !wanted.hasAttribute(name)) node.removeAttribute(name);
    }
    for (const { name, value } of wanted.attributes) {
      if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    }
    const children = [...node.childNodes];
    const wantedChildren = [...wanted.childNodes];
    wantedChildren.forEach((child, index) => (children[index] ? patch(children[index], child) : node.append(child)));
    children.slice(wantedChildren.length).forEach((child) => child.remove());
  }
}

// Throws unless the response is a page of the console. A proxy's error or a rejected token is none.
async function load(headers, timeoutMs) {
  const response = await fetch(location.href, { headers, signal: AbortSignal.timeout(timeoutMs) });
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  if (!page.getElementById("notices")) throw new Error(`the response with status ${response.status} is not a page`);
  return page;
}

function liveParts(page) {
  return [...page.querySelectorAll("[data-live]")];
}

function layout(page) {
  return liveParts(page).map((part) => part.id).join();
}

async function update() {
  const page = await load({ "X-Console-Refresh": "1" }, REFRESH_TIMEOUT_MS);
  // Lists do not update by themselves, and the action that has just ended has changed them.
  if (document.getElementById("working") && !page.getElementById("working")) return location.reload();

  if (layout(page) === layout(document)) {
    for (const part of liveParts(document)) patch(part, page.getElementById(part.id));
    return;
  }

  // The subject of the page has gone or is back. A refresh lacks the lists, so the whole page is requested.
  document.body.classList.add("outdated");
  const whole = await load({}, PAGE_TIMEOUT_MS);
  document.title = whole.title;
  document.body.replaceWith(whole.body);
}

let updatedAt = Date.now();

function showAge() {
  const seconds = Math.floor((Date.now() - updatedAt) / 1000);
  document.getElementById("offline-age").textContent = seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
}

function showCurrent(isCurrent) {
  if (isCurrent) updatedAt = Date.now();
  else showAge();
  document.getElementById("offline").hidden = isCurrent;
  document.body.classList.toggle("outdated", !isCurrent);
}

async function refresh() {
  if (document.hidden) {
    // A hidden tab is not updated, so it is out of date when it comes back.
    document.body.classList.add("outdated");
  } else {
    const late = setTimeout(showCurrent, LATE_AFTER_MS - REFRESH_MS, false);
    const isCurrent = await update().then(() => true, () => false);
    clearTimeout(late);
    showCurrent(isCurrent);
  }
  setTimeout(refresh, REFRESH_MS);
}

document.addEventListener("click", async (event) => {
  const button = event.target.closest("button.copy");
  if (!button) return;
  const code = button.parentElement.querySelector("pre, code");
  try {
    await navigator.clipboard.writeText(code.textContent);
    if (button.hasAttribute("aria-label")) button.setAttribute("aria-label", "Copied");
    else button.textContent = "Copied";
  } catch {
    // The clipboard needs HTTPS or localhost.
    getSelection().selectAllChildren(code);
  }
});

// A repeated action would find its work done, and its notice would replace that of the first. The second click of a
// double click can also land on the next page.
const submitted = new Set();
let actionTimers = [];

function showSubmitted(isShown) {
  document.getElementById("submitted").hidden = !isShown;
}

function forgetActions() {
  actionTimers.forEach((timer) => clearTimeout(timer));
  submitted.clear();
  showSubmitted(false);
}

document.addEventListener("click", (event) => {
  if (event.detail > 1 && event.target.closest("button")?.form?.method === "post") event.preventDefault();
});
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (form.method !== "post") return;
  if (submitted.has(form)) return event.preventDefault();

  submitted.add(form);
  actionTimers.forEach((timer) => clearTimeout(timer));
  actionTimers = [setTimeout(showSubmitted, NOTICEABLE_MS, true), setTimeout(forgetActions, ACTION_MS)];
});
// The Back button may restore the page as it was left.
addEventListener("pagehide", forgetActions);

const editor = document.getElementById("editor");
editor?.addEventListener("input", () => editor.toggleAttribute("data-unsaved", true));
editor?.addEventListener("submit", () => editor.toggleAttribute("data-unsaved", false));
addEventListener("beforeunload", (event) => editor?.hasAttribute("data-unsaved") && event.preventDefault());

setTimeout(refresh, REFRESH_MS);
setInterval(() => document.getElementById("offline").hidden || showAge(), 1000);
