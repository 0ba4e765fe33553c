<!-- Checks - every finding of the cluster's checks, the worst first. Those that passed are folded away. -->
<script lang="ts">
  import { checks } from '../lib/checks.svelte'
  import { adviceOf, HARMS, toneOf, type Finding } from '../lib/findings'
  import { plural } from '../lib/format'
  import Shape from './Shape.svelte'

  const all = $derived([...(checks.findings ?? [])].sort((a, b) => HARMS.indexOf(a.harm) - HARMS.indexOf(b.harm)))
  const open = $derived(all.filter((one) => one.level !== 'ok'))
  const passed = $derived(all.filter((one) => one.level === 'ok'))
</script>

{#snippet row(finding: Finding)}
  {const { next, button } = $derived(adviceOf(finding))}
  <li class="marked" data-check={finding.about} data-level={finding.level}>
    <Shape tone={finding.level === 'ok' ? 'ok' : toneOf(finding)} />
    <div class="what">
      <span><strong>{finding.about}</strong><span class="hidden-text">, {finding.level === 'ok' ? 'passed' : finding.level}</span>: {finding.summary}</span>
      {#if next !== ''}<span class="muted small">{next}</span>{/if}
    </div>
    {#if button !== null && button.href !== '/settings'}<span class="acts"><a class="button slim" href={button.href}>{button.act}</a></span>{/if}
  </li>
{/snippet}

<section class="sect" aria-labelledby="checks-title">
  <div class="bar"><h2 id="checks-title">Checks</h2><span class="muted small">run with your rights</span></div>
  <ul class="items">
    {#each open as finding, i (i)}{@render row(finding)}{:else}
      <li class="marked">{#if checks.findings === null}<span class="muted">Checking the cluster…</span>{:else}<Shape tone="ok" />No check finds a problem.{/if}</li>
    {/each}
  </ul>
  {#if passed.length > 0}
    <details class="fold">
      <summary>{plural(passed.length, 'check')} passed</summary>
      <ul class="items">{#each passed as finding, i (i)}{@render row(finding)}{/each}</ul>
    </details>
  {/if}
</section>
