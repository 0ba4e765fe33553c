<!-- UploadPicker - takes a directory or an archive from a picker or a drop, and says what an upload of it contains. -->
<script lang="ts">
  import { reasonOf } from '../lib/api'
  import { bytes, plural } from '../lib/format'
  import { packDropped, packPicked, takeArchive, type Upload } from '../lib/upload'

  interface Props {
    upload: Upload | null
    busy: boolean
    /** Gets null when the user has chosen something else, and then the result. */
    onchoose: (upload: Upload | null) => void
  }
  let { upload, busy, onchoose }: Props = $props()

  const SHOWN = 8
  let directory: HTMLInputElement
  let archive: HTMLInputElement
  let packing = $state(false)
  let hovered = $state(false)
  let error = $state('')
  const waits = $derived(busy || packing)

  const listed = (paths: readonly string[]): string => paths.slice(0, SHOWN).join(', ') + (paths.length > SHOWN ? `, and ${paths.length - SHOWN} more` : '')

  async function take(pack: () => Promise<Upload> | Upload): Promise<void> {
    if (waits) {
      return
    }
    packing = true
    error = ''
    onchoose(null)
    try {
      onchoose(await pack())
    } catch (thrown) {
      error = reasonOf(thrown)
    }
    packing = false
  }
  function picked(input: HTMLInputElement): void {
    const files = Array.from(input.files ?? [])
    const [first] = files
    input.value = '' // the same directory may be chosen again, after an edit
    void take(() => (input === archive && first !== undefined ? takeArchive(first) : packPicked(files)))
  }
  function over(event: DragEvent): void {
    event.preventDefault()
    hovered = true
  }
  function dropped(event: DragEvent): void {
    const entries = Array.from(event.dataTransfer?.items ?? [], (item) => item.webkitGetAsEntry())
    event.preventDefault()
    hovered = false
    void take(() => packDropped(entries))
  }
</script>

<svelte:window ondragover={over} ondragleave={() => (hovered = false)} ondrop={dropped} />
<div class={['drop', { hovered }]} data-drop>
  <p>Drop the app's directory or a tar archive here.</p>
  <p class="buttons">
    <button type="button" class={['button', { main: upload === null }]} aria-disabled={waits} onclick={() => waits || directory.click()} data-pick-directory>Choose a directory…</button>
    <button type="button" class="button" aria-disabled={waits} onclick={() => waits || archive.click()} data-pick-archive>Choose an archive…</button>
  </p>
  <input type="file" hidden webkitdirectory bind:this={directory} onchange={() => picked(directory)} />
  <input type="file" hidden accept=".tar,.gz,.tgz" bind:this={archive} onchange={() => picked(archive)} />
</div>
<div class="told small" role="status" data-upload>
  {#if packing}<p>Packing the files…</p>{/if}
  {#if upload?.contents === null}
    <p><strong>{upload.title}</strong>: {bytes(upload.archive.size)}. The app's files must be at the top of the archive.</p>
  {:else if upload !== null}
    {const { files, omitted, ignoreFiles, executable } = $derived(upload.contents)}
    <p><strong>{upload.title}</strong>: {plural(files, 'file')}, {bytes(upload.contents.bytes)}{ignoreFiles.length > 0 ? `, filtered by ${ignoreFiles.join(' and ')}` : ''}</p>
    {#if omitted.length > 0}<p data-omitted>Left out: {listed(omitted)}</p>{/if}
    {#if executable.length > 0}<p data-executable>Executable: {listed(executable)}</p>{/if}
    <p class="muted">A browser cannot send file modes, symlinks or empty directories. Upload an archive if the app needs them.</p>
  {/if}
</div>
{#if error !== ''}<p class="note bad" role="alert">{error}</p>{/if}

<style>
  .drop {
    display: grid;
    justify-items: center;
    gap: var(--s3);
    padding: var(--s5) var(--s4);
    border: 1px dashed var(--edge);
    border-radius: var(--r-card);
    text-align: center;
  }
  .hovered {
    border-color: var(--link);
    background: var(--card);
  }
  .buttons {
    display: flex;
    flex-wrap: wrap;
    justify-content: center;
    gap: var(--s2);
  }
  .told {
    display: grid;
    gap: 2px;
    overflow-wrap: anywhere;
  }
</style>
