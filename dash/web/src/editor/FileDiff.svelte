<!-- FileDiff - what an edit changes in one file. -->
<script lang="ts">
  import { diffOf } from './diff'

  let { path, before, after }: { path: string; before: string | null; after: string } = $props()

  const SIGNS = { same: '', gap: '⋯', added: '+', removed: '−' }
</script>

<figure data-diff={path}>
  <figcaption class="mono small">{path}{before === null ? ' (new)' : ''}</figcaption>
  {#each diffOf(before, after) as line, i (i)}
    <div class="mono" data-line={line.kind}>
      <span class="muted numbers">{line.kind === 'gap' ? '' : line.number}</span><span>{SIGNS[line.kind]}</span><span class="text">{line.text}</span>
    </div>
  {/each}
</figure>

<style>
  figure {
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: var(--r-control);
    background: var(--page);
  }
  figcaption {
    padding: 6px var(--s3);
    border-bottom: 1px solid var(--line);
  }
  div {
    display: grid;
    grid-template-columns: 4ch 1ch minmax(0, 1fr);
    gap: var(--s2);
    font-size: var(--t-tiny);
    line-height: 1.7;
  }
  .numbers {
    text-align: right;
  }
  .text {
    white-space: pre-wrap;
  }
  [data-line='added'] {
    background: var(--ok-wash);
  }
  [data-line='removed'] {
    background: var(--bad-wash);
  }
</style>
