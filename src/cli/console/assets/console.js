// Keeps the parts of a page that are marked `data-live` up to date, runs the copy buttons, and warns
// before an edit is lost. Every page and form also works without it.
"use strict";

const REFRESH_MS = 2000;

// Changes a node only where it differs, so that focus, scroll positions and open details stay.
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

function hasSelection(element) {
  const selection = getSelection();
  return !selection.isCollapsed && selection.containsNode(element, true);
}

async function update() {
  const response = await fetch(location.href, {
    headers: { "X-Console-Refresh": "1" },
    signal: AbortSignal.timeout(10000),
  });
  if (response.status === 401 || response.status === 403) throw new Error("the token is no longer valid");
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  // Lists do not update by themselves, and the action that has just ended has changed them.
  if (document.getElementById("working") && !page.getElementById("working")) return location.reload();
  for (const part of document.querySelectorAll("[data-live]")) {
    const wanted = page.getElementById(part.id);
    if (wanted && !hasSelection(part)) patch(part, wanted);
  }
}

async function refresh() {
  if (!document.hidden) {
    const isAnswered = await update().then(() => true, () => false);
    document.getElementById("offline").hidden = isAnswered;
  }
  setTimeout(refresh, REFRESH_MS);
}

document.addEventListener("click", async (event) => {
  const button = event.target.closest("button.copy");
  if (!button) return;
  const code = button.parentElement.querySelector("pre");
  try {
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = "Copied";
  } catch {
    // The clipboard needs HTTPS or localhost.
    getSelection().selectAllChildren(code);
  }
});

const editor = document.getElementById("editor");
editor?.addEventListener("input", () => editor.toggleAttribute("data-unsaved", true));
editor?.addEventListener("submit", () => editor.toggleAttribute("data-unsaved", false));
addEventListener("beforeunload", (event) => editor?.hasAttribute("data-unsaved") && event.preventDefault());

setTimeout(refresh, REFRESH_MS);
