// @ts-check
// A frame in which a picture fits at first, and can then be zoomed and dragged.
import { button, h } from './dom.js';

const step = 1.3;
const scaleMax = 3;
/** The frame grows taller rather than shrink the text of a tall picture below this scale. */
const legibleScale = 0.9;
const windowShare = 0.6;
const dragPixelsMin = 4;

/**
 * Lets the mouse drag the content of a frame. Touch and keyboard scroll it natively.
 * @param {HTMLElement} frame
 */
function allowDragging(frame) {
  let distance = 0;
  frame.addEventListener('pointerdown', () => { distance = 0; });
  frame.addEventListener('dragstart', (event) => event.preventDefault());
  frame.addEventListener('pointermove', (event) => {
    if (event.pointerType !== 'mouse' || event.buttons !== 1) return;
    distance += Math.hypot(event.movementX, event.movementY);
    frame.scrollBy(-event.movementX, -event.movementY);
  });
  frame.addEventListener('click', (event) => event.detail > 0 && distance > dragPixelsMin && event.preventDefault());
}

/**
 * @param {SVGElement} picture
 * @param {{width: number, height: number}} size
 * @returns {{frame: HTMLElement, controls: HTMLElement}}
 */
export function zoomable(picture, { width, height }) {
  /** @type {HTMLElement} */
  const frame = h('div.scrolls.graph', {}, picture);
  let [fitting, scale, frameWidth] = [1, 1, 0];
  /**
   * Changes the scale, and keeps the point `x`, `y` of the frame in place.
   * @param {number} next
   */
  const zoom = (next, x = frame.clientWidth / 2, y = frame.clientHeight / 2) => {
    const margin = () => Math.max(0, (frame.clientWidth - width * scale) / 2);
    const [across, down] = [(frame.scrollLeft + x - margin()) / scale, (frame.scrollTop + y) / scale];
    scale = Math.max(fitting, Math.min(scaleMax, next));
    picture.style.width = `${Math.floor(width * scale)}px`;
    frame.scrollTo(across * scale + margin() - x, down * scale - y);
  };
  const fit = () => {
    frameWidth = frame.offsetWidth;
    fitting = Math.min(1, frameWidth / width, Math.max(legibleScale, (window.innerHeight * windowShare) / height));
    frame.style.height = `${Math.ceil(height * fitting)}px`;
    zoom(fitting);
  };
  // A change of size inside the callback would count as a loop of the observer.
  new ResizeObserver(() => frame.offsetWidth > 0 && frame.offsetWidth !== frameWidth && requestAnimationFrame(fit))
    .observe(frame);
  // Browsers report a pinch on a touchpad as the wheel with Ctrl.
  frame.addEventListener('wheel', (event) => {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    const corner = frame.getBoundingClientRect();
    zoom(scale * step ** (-event.deltaY / 100), event.clientX - corner.left, event.clientY - corner.top);
  }, { passive: false });
  allowDragging(frame);
  const controls = h('div.actions', {}, button('Zoom out', () => zoom(scale / step)),
    button('Zoom in', () => zoom(scale * step)), button('Fit', fit));
  return { frame, controls };
}
