// Keeps a page up to date. Each event is HTML: the new state of the elements with the same ids.

// A node sends an event at least every 7 s, plus the time that it waits for others.
const SILENCE_MAX_MS = 15000;
const RETRY_MIN_MS = 50;
const RETRY_MAX_MS = 5000;

const connection = document.getElementById("connection");
const refusal = document.getElementById("refusal");
// If the node that served the page dies, a manager passes on the events of another node.
const origins = [location.origin, ...(connection.dataset.managers ?? "").split(" ").filter(Boolean)];
// A reverse proxy may have put the pages below a path, of which events know nothing.
const basePath = connection.dataset.events.split("/app/")[0];
let source, timer;
let retryMs = RETRY_MIN_MS;
let updatedAt = new Date();

function connect() {
  source = new EventSource(origins[0] + connection.dataset.events);
  source.onmessage = update;
  source.onerror = reconnect;
  schedule(reconnect, SILENCE_MAX_MS);
}

function reconnect() {
  source.close();
  showConnection("lost", `Not live since ${updatedAt.toLocaleTimeString()}. Reconnecting…`);
  origins.push(origins.shift());
  schedule(connect, retryMs * (1 + Math.random()));
  retryMs = Math.min(2 * retryMs, RETRY_MAX_MS);
}

function schedule(action, delayMs) {
  clearTimeout(timer);
  timer = setTimeout(action, delayMs);
}

function update(event) {
  const template = document.createElement("template");
  template.innerHTML = event.data.replaceAll(' href="/app/', ` href="${basePath}/app/`);
  for (const element of [...template.content.children]) patch(document.getElementById(element.id), element);
  // Links must not lead to a dead node.
  for (const link of document.querySelectorAll('a[href*="/app/"]')) link.href = origins[0] + link.pathname + link.hash;
  showConnection("live", origins[0] === location.origin ? "Live" : "Live, through the manager");
  retryMs = RETRY_MIN_MS;
  updatedAt = new Date();
  schedule(reconnect, SILENCE_MAX_MS);
}

// Makes `shown` equal to `wanted`. Changes as little as possible, so that focus and selection stay.
function patch(shown, wanted) {
  if (shown.isEqualNode(wanted)) return;
  if (shown.nodeName !== wanted.nodeName || shown.nodeType !== Node.ELEMENT_NODE) return shown.replaceWith(wanted);
  for (const name of shown.getAttributeNames()) if (!wanted.hasAttribute(name)) shown.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  const [before, after] = [[...shown.childNodes], [...wanted.childNodes]];
  after.forEach((child, index) => (before[index] ? patch(before[index], child) : shown.append(child)));
  before.slice(after.length).forEach((child) => child.remove());
}

function showConnection(state, text) {
  connection.className = state;
  // Screen readers announce every assignment.
  if (connection.textContent !== text) connection.textContent = text;
}

// Sends a form without leaving the page. The next event shows the result.
document.addEventListener("submit", async (event) => {
  event.preventDefault();
  const body = new URLSearchParams(new FormData(event.target));
  try {
    const response = await fetch(event.target.action, { method: "POST", headers: { Accept: "application/json" }, body });
    if (!response.ok) throw new Error((await response.json()).detail);
    refusal.hidden = true;
  } catch (error) {
    refusal.textContent = `That did not work: ${error.message}`;
    refusal.hidden = false;
  }
});

// A browser has six connections for each server, so hidden tabs give theirs up.
function followVisibility() {
  source?.close();
  clearTimeout(timer);
  if (!document.hidden) connect();
}

document.addEventListener("visibilitychange", followVisibility);
followVisibility();
