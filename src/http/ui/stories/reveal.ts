/** Scrolls `box` until it shows `part`. Unlike `scrollIntoView`, it never scrolls the page. */
export function reveal(box: Element, part: Element): void {
  const [outer, inner] = [box.getBoundingClientRect(), part.getBoundingClientRect()];
  if (inner.bottom > outer.bottom) box.scrollTop += inner.bottom - outer.bottom;
  if (inner.top < outer.top) box.scrollTop += inner.top - outer.top;
}
