<!-- Log - what the program in a VM prints, line by line as it comes; the last thousand lines of it. -->
<script lang="ts">
  import { onMount, tick, untrack } from 'svelte'
  import { apiUrl } from '../core/early'
  import { clockMs, logText } from '../lib/format'
  import type { Said } from '../lib/life'
  import { live } from '../lib/live.svelte'

  interface Props {
    vm: string
    /** Flylight's own words between the program's. */
    onsaid: (said: Said) => void
  }
  let { vm, onsaid }: Props = $props()

  interface Line {
    readonly at: string
    readonly from: string
    readonly text: string
  }
  const LINES = 1000

  let box: HTMLElement
  let lines = $state.raw<readonly Line[]>([])
  let says = $state('Loading the log…')

  // a burst of lines is one change of the page
  let waiting: Line[] = []
  let timer = 0
  async function show(): Promise<void> {
    timer = 0
    const atEnd = box.scrollHeight - box.scrollTop - box.clientHeight < 8
    lines = [...lines, ...waiting].slice(-LINES)
    waiting = []
    await tick()
    if (atEnd) {
      box.scrollTop = box.scrollHeight
    }
  }

  function lineOf(data: string): Line {
    const line = JSON.parse(data) as { time: string | null; from: string | null; text: string }
    if (line.time !== null && line.from === 'fly') {
      onsaid({ timeMs: Date.parse(line.time), text: line.text })
    }
    return { at: line.time === null ? '' : clockMs(Date.parse(line.time)), from: line.from ?? '', text: logText(line.text) }
  }

  let source: EventSource | undefined
  let ended = false
  function open(): void {
    lines = []
    source = new EventSource(apiUrl(`/v1/vms/${encodeURIComponent(vm)}/logs?follow=true&lines=${LINES}`))
    source.onopen = () => (says = '')
    source.onerror = () => {
      says = source?.readyState === EventSource.CLOSED ? 'The log cannot be read.' : 'Connection lost. Reconnecting…'
    }
    source.addEventListener('line', (event: MessageEvent<string>) => {
      waiting.push(lineOf(event.data))
      timer ||= window.setTimeout(() => void show(), 50)
    })
    source.addEventListener('end', () => {
      source?.close()
      ended = true
      says = 'End of log.'
    })
  }
  // a browser does not ask again after a refusal, such as that of a dash which was just started anew
  $effect(() => {
    void live.resyncs
    if (!ended && (source === undefined || source.readyState === EventSource.CLOSED)) {
      untrack(open)
    }
  })
  onMount(() => () => {
    source?.close()
    window.clearTimeout(timer)
  })
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div class="log mono small" role="log" aria-label="Log" aria-live="off" tabindex="0" bind:this={box}>
  {#each lines as line, i (i)}
    <div><span class="muted numbers">{line.at} {line.from}</span> <span class="text">{line.text}</span></div>
  {/each}
  {#if says !== '' || lines.length === 0}<p class="muted">{says || 'No output yet.'}</p>{/if}
</div>

<style>
  .log {
    height: 18rem;
    padding: var(--s3);
    overflow: auto;
    border: 1px solid var(--line);
    border-radius: var(--r-card);
    background: var(--card);
  }
  .text {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
