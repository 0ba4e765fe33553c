<!-- SourceFiles - edits the files that a release keeps of its Compose project. -->
<script lang="ts">
  import CodeField from '../editor/CodeField.svelte'
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import type { Editor } from './editor.svelte'
  import { errorsIn, type SourceFile } from './source'

  interface Props {
    editor: Editor
    /** Why the files cannot be changed now. Empty: they can. */
    denied: string
    /** Of the plan. */
    errors: readonly string[]
  }
  let { editor, denied, errors }: Props = $props()

  let adding: Question
  let wanted = $state('')
  let newPath = $state('')

  const stored = $derived(editor.base?.files ?? [])
  const files: SourceFile[] = $derived([
    ...stored,
    ...[...editor.drafts.keys()].filter((path) => !stored.some((one) => one.path === path)).map((path) => ({ path, text: '', secret: false })),
  ])
  const file = $derived(files.find((one) => one.path === wanted) ?? files.find((one) => /\.ya?ml$/.test(one.path)) ?? files[0])
  const text = $derived(file === undefined ? '' : (editor.drafts.get(file.path) ?? file.text ?? ''))

  function add(): Promise<string> {
    const path = newPath.trim().replace(/^\.\//, '')
    if (path.split('/').some((part) => /^\.{0,2}$/.test(part))) {
      return Promise.resolve('The path must be relative, such as conf/nginx.conf.')
    }
    if (!files.some((one) => one.path === path)) {
      editor.write(path, '')
    }
    wanted = path
    return Promise.resolve('')
  }
</script>

{#if file !== undefined}
  <div class="line">
    <label>
      File
      <select class="field" value={file.path} onchange={(event) => (wanted = event.currentTarget.value)} data-file>
        {#each files as { path } (path)}<option value={path}>{path}{editor.edits.has(path) ? ' (edited)' : ''}</option>{/each}
      </select>
    </label>
    <Act {denied} onpress={() => ((newPath = ''), adding.open())} data-add-file>Add a file…</Act>
  </div>
  {#if file.text === null}
    <p class="note" data-withheld>{file.secret ? 'This file is a Compose secret, so the dashboard does not show it.' : 'This file is not text.'} A redeploy keeps it as it is.</p>
  {:else}
    {const original = $derived(stored.find((one) => one.path === file.path)?.text ?? null)}
    {#key `${file.path} ${editor.base?.version}`}
      <CodeField path={file.path} {original} {text} readonly={denied !== ''} errors={errorsIn(file.path, errors)} onedit={(typed) => editor.write(file.path, typed)} data-editor />
    {/key}
  {/if}
{/if}

<Question bind:this={adding} title="Add a file" verb="Add" submit={add}>
  <label>Path <input class="field mono" required placeholder=".env" autocomplete="off" autocapitalize="off" spellcheck="false" bind:value={newPath} data-path /></label>
</Question>

<style>
  .line {
    display: flex;
    align-items: end;
    gap: var(--s2) var(--s3);
  }
  .line label {
    display: grid;
    flex: 0 1 24rem;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s1);
    min-width: 0;
  }
  .line > :global(.button) {
    flex: none;
  }
</style>
