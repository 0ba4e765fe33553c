/*
 * pasted - the Compose project on the deploy page. Like the edits of an app's files, it lasts until it is deployed or the
 * page is reloaded, and never enters the browser's storage.
 */
export const pasted = $state<{ compose: string; files: { path: string; text: string }[]; deployed: boolean }>({ compose: '', files: [], deployed: false })

window.addEventListener('beforeunload', (event) => {
  if (pasted.compose.trim() !== '' && !pasted.deployed) {
    event.preventDefault()
  }
})
