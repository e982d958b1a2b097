// Builds elements, and brings the page in line with them. Strings become text, never markup.

const kSvgTags = new Set(['svg', 'path', 'circle']);

// h('a.first.second', { href }, child, [children]): attributes are optional, and children that are
// false, null or undefined are left out.
function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = kSvgTags.has(tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) set_attribute(element, name, value);
  }
  element.classList.add(...classes.filter(Boolean));
  element.append(...children.flat(Infinity).filter(child => (child ?? false) !== false));
  return element;
}

function set_attribute(element, name, value) {
  // The page's policy forbids the attribute, but not the property.
  if (name === 'style') element.style.cssText = value;
  else element.setAttribute(name, value);
}

// Changes only what differs, so that selection, focus and typed text survive.
function patch(shown, wanted) {
  if (shown.nodeName !== wanted.nodeName) return shown.replaceWith(wanted);
  if (shown.nodeType === Node.TEXT_NODE) {
    if (shown.data !== wanted.data) shown.data = wanted.data;
    return;
  }
  for (const name of shown.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) shown.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (shown.getAttribute(name) !== value) set_attribute(shown, name, value);
  }
  const children = [...wanted.childNodes];
  while (shown.childNodes.length > children.length) shown.lastChild.remove();
  children.forEach((child, i) => {
    if (i < shown.childNodes.length) patch(shown.childNodes[i], child);
    else shown.append(child);
  });
}
