<!-- Notices - tells the user of a turn, a booking's start, a near end, an upset plan, an offer and a lost wait. It stays in view on every page. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { listNotices, lossText } from '../lib/detached'
  import { untilText } from '../lib/holding'
  import { followOwn } from '../plan/holdings.svelte'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { route } from '../lib/route.svelte'
  import { noticeText, type Told } from '../plan/words'

  /** Gets a few words for the tab's title, or "". */
  let { onheadline }: { onheadline: (words: string) => void } = $props()

  const WAITING_MS = 2000
  const CALM_MS = 10_000
  const SOON_MS = 200
  const SHOWN = 3

  interface Item extends Told {
    readonly id: string
    readonly href: string
    readonly warns: boolean
  }

  const holdings = followOwn()
  const vms = $derived(holdings.value?.vms ?? [])
  const reader = $derived(live.link === 'live' && live.has('read') ? (live.who?.subject ?? '') : '')
  /** Changes with each start, end and extension of the user's reservations. */
  const own = $derived(vms.flatMap(({ id, state, terms }) => (terms?.reserved ? [`${id}${state}${terms.held ? '' : terms.endsMs}${terms.revokedBy}`] : [])).join())
  const waits = $derived(reserving.requests.some((one) => one.state === 'waiting'))

  // Unlike other polls, this one goes on in a hidden tab, whose title is to tell of the turn.
  $effect(() => {
    void [own, waits]
    let isOver = reader === ''
    let timer = 0
    async function look(): Promise<void> {
      const [found] = await Promise.all([listNotices().catch(() => null), reserving.refresh()])
      if (!isOver) {
        reserving.notices = found ?? reserving.notices
        timer = window.setTimeout(() => void look(), untrack(() => waits) ? WAITING_MS : CALM_MS)
      }
    }
    if (!isOver) {
      timer = window.setTimeout(() => void look(), SOON_MS)
    }
    return () => {
      isOver = true
      window.clearTimeout(timer)
    }
  })

  const told = $derived(
    reserving.notices.flatMap((notice): Item[] => {
      const words = noticeText(notice, vms.find(({ id }) => id === notice.vm), live.now)
      return words === null ? [] : [{ ...words, id: notice.id, href: `/vm/${notice.vm}`, warns: !['turn', 'booking'].includes(notice.kind) && !notice.isTaken }]
    }),
  )
  const offers = $derived(
    vms.flatMap((vm): Item[] => {
      const words = { headline: `${vm.subject} offers you ${vm.machine}`, detail: `You can take it over with its files, ${untilText(vm, live.now)}.` }
      return vm.terms?.offeredTo === reader && reader !== '' ? [{ ...words, id: `offer ${vm.id}`, href: `/vm/${vm.id}`, warns: false }] : []
    }),
  )

  /** The list of the user's reservations has these too. */
  const losses = $derived(
    reserving.requests.flatMap((one): Item[] => {
      const loss = route.view === 'reservations' ? '' : lossText(one, reader)
      return loss === '' ? [] : [{ id: one.key, headline: 'You no longer wait', detail: `You asked for ${one.wants}. ${loss}`, href: '/reservations', warns: true }]
    }),
  )
  const items = $derived([...losses, ...told, ...offers].filter(({ id }) => !reserving.dismissed.includes(id)).reverse())

  $effect(() => {
    onheadline(items[0]?.headline ?? '')
    return () => onheadline('')
  })

  // Whatever else stays in view, or is scrolled to, keeps below the notices.
  let height = $state(0)
  $effect(() => {
    const { style } = document.documentElement
    style.setProperty('--notices', `${height}px`)
    return () => style.removeProperty('--notices')
  })
</script>

<div class="notices" aria-live="polite" bind:offsetHeight={height} data-notices>
  {#each items.slice(0, SHOWN) as { id, headline, detail, href, warns } (id)}
    <p class={['note', { warn: warns }]} data-notice>
      <span><a {href}><strong>{headline}</strong></a>. {detail}</span>
      <button class="button slim" aria-label="Close the notice: {headline}" onclick={() => reserving.dismiss(id)}>Close</button>
    </p>
  {/each}
</div>

<style>
  :global(html) {
    scroll-padding-top: calc(var(--notices, 0px) + 3.5rem);
  }
  .notices:has(.note) {
    position: sticky;
    top: 0;
    z-index: 10;
    max-height: 35dvh;
    margin-bottom: var(--s4);
    padding-top: var(--s2);
    overflow-y: auto;
    background: var(--page);
  }
  .note {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--s3);
    margin-bottom: var(--s2);
    overflow-wrap: anywhere;
  }
  .note:not(.warn) {
    border-left-color: var(--ok);
  }
  button {
    flex: none;
  }
</style>
