// Updates the page in place. An element that is still wanted stays in the document, and so keeps the reader's
// selection, focus and scroll position. Among its siblings, it is recognised by its tag and its `data-key`.
'use strict';

/** Siblings that look alike are numbered in order. */
function byIdentity(nodes) {
  const counts = new Map();
  return new Map([...nodes].map((node) => {
    const kind = `${node.nodeName} ${node.dataset?.key ?? ''}`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    return [`${counts.get(kind)} ${kind}`, node];
  }));
}

function patchAttributes(current, wanted) {
  for (const name of new Set([...current.getAttributeNames(), ...wanted.getAttributeNames()])) {
    const value = wanted.getAttribute(name);
    if (name === 'open' || current.getAttribute(name) === value) continue; // The reader opens and closes lists.
    if (name === 'style') current.style.cssText = wanted.style.cssText; // The security policy forbids the attribute.
    else if (value === null) current.removeAttribute(name);
    else current.setAttribute(name, value);
  }
}

function patchNode(current, wanted) {
  if (current.nodeType === Node.TEXT_NODE) {
    if (current.data !== wanted.data) current.data = wanted.data;
    return;
  }
  patchAttributes(current, wanted);
  patchChildren(current, wanted.childNodes);
}

/** Makes the children of `parent` equal to these nodes. */
function patchChildren(parent, nodes) {
  const current = byIdentity(parent.childNodes);
  const wanted = byIdentity(nodes);
  for (const [identity, node] of current) {
    if (!wanted.has(identity)) node.remove();
  }
  let next = parent.firstChild;
  for (const [identity, node] of wanted) {
    const kept = current.get(identity);
    if (kept) patchNode(kept, node);
    if (kept === next) next = next.nextSibling;
    else parent.insertBefore(kept ?? node, next);
  }
}

const patchText = (parent, text) => patchChildren(parent, [document.createTextNode(text)]);
