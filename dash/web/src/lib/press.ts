/*
 * press - a press of a button acts once. The second click of a double click would hit whatever the first has put under
 * the pointer: the next row's button, or the one that confirms a dialog. A held key would do the same.
 */

/** A button that is meant to be pressed in quick succession, such as a zoom, has `data-repeats`. */
const GUARDED = 'button:not([data-repeats], [aria-pressed])'

function swallow(event: Event): void {
  if (event.target instanceof Element && event.target.closest(GUARDED) !== null) {
    event.preventDefault()
    event.stopPropagation()
  }
}

export function guardPresses(): void {
  window.addEventListener('click', (event) => event.detail > 1 && swallow(event), true)
  window.addEventListener('keydown', (event) => event.repeat && event.key === 'Enter' && swallow(event), true)
}
