<!-- Notices - tells the user on every page of a turn, a booking's start, a near end, an upset plan, and a lost wait. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { listNotices, lossText, type Notice } from '../lib/detached'
  import { clock } from '../lib/holding'
  import { live } from '../lib/live.svelte'
  import { reserving } from '../lib/reserving.svelte'
  import { route } from '../lib/route.svelte'
  import { vms } from '../lib/vms.svelte'

  /** Gets a few words for the tab's title, or "". */
  let { onheadline }: { onheadline: (words: string) => void } = $props()

  const WAITING_MS = 2000
  const CALM_MS = 10_000
  const SOON_MS = 200
  const SHOWN = 3

  interface Item {
    readonly id: string
    readonly headline: string
    readonly detail: string
    readonly href: string
    readonly warns: boolean
  }

  let notices = $state.raw<readonly Notice[]>([])
  const reader = $derived(live.link === 'live' && live.has('read') ? (live.who?.subject ?? '') : '')
  /** Changes with each start, end and extension of the user's reservations. */
  const own = $derived(vms.all.flatMap((vm) => (vm.subject === reader && vm.terms?.reserved ? [`${vm.id}${vm.terms.held ? '' : vm.terms.endsMs}${vm.terms.revokedBy}`] : [])).join())
  const waits = $derived(reserving.requests.some((one) => one.state === 'waiting'))

  // Unlike other polls, this one goes on in a hidden tab, whose title is to tell of the turn.
  $effect(() => {
    void [own, waits]
    let isOver = reader === ''
    let timer = 0
    async function look(): Promise<void> {
      const [found] = await Promise.all([listNotices().catch(() => null), reserving.refresh()])
      if (!isOver) {
        notices = found ?? notices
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

  function itemOf({ id, kind, vm, name, machine, startsMs, endsMs, by, reason }: Notice): Item[] {
    const item = { id, href: `/vm/${vm}`, warns: kind !== 'turn' && kind !== 'booking' }
    const why = reason && `The reason is “${reason}”.`
    const booking = `booking of ${machine} for ${clock(startsMs, 0)}`
    if (kind === 'ended') {
      return [{ ...item, headline: startsMs > 0 ? `${by} cancelled your ${booking}` : `${by} ended your reservation of ${machine}`, detail: why }]
    }
    if (kind === 'cordoned') {
      return [{ ...item, headline: `Your ${booking} is at risk`, detail: `${by} has cordoned the machine. ${why}` }]
    }
    if (kind === 'down') {
      return [{ ...item, headline: `Your ${booking} is at risk`, detail: `The machine has failed a check, and ${name} cannot start while it is down. ${why}` }]
    }
    if (kind === 'missed') {
      return [{ ...item, headline: `Your ${booking} was missed`, detail: `${name} could not start before its end.` }]
    }
    if (!own.includes(vm)) {
      return []
    }
    if (kind === 'shortened') {
      return [{ ...item, headline: `${by} shortened your reservation of ${machine}`, detail: `The new end of ${name} is ${clock(endsMs, 0)}.` }]
    }
    if (kind === 'ending') {
      return [{ ...item, headline: `Your time on ${machine} ends at ${clock(endsMs, live.now)}`, detail: `Save your work, or extend ${name}.` }]
    }
    return [{ ...item, headline: kind === 'turn' ? `Your turn on ${machine}` : `Your booking of ${machine} has begun`, detail: `The reservation ${name} is yours now.` }]
  }

  /** The list of the user's reservations has these too. */
  const losses = $derived(
    reserving.requests.flatMap((one): Item[] => {
      const loss = route.view === 'reservations' ? '' : lossText(one, reader)
      return loss === '' ? [] : [{ id: one.key, headline: 'You no longer wait', detail: `You asked for ${one.wants}. ${loss}`, href: '/reservations', warns: true }]
    }),
  )
  const items = $derived([...losses, ...notices.flatMap(itemOf)].filter(({ id }) => !reserving.dismissed.includes(id)).reverse())

  $effect(() => {
    onheadline(items[0]?.headline ?? '')
    return () => onheadline('')
  })
</script>

<div class="notices" aria-live="polite" data-notices>
  {#each items.slice(0, SHOWN) as { id, headline, detail, href, warns } (id)}
    <p class="note" class:warn={warns} data-notice>
      <span><a {href}><strong>{headline}</strong></a>. {detail}</span>
      <button class="button slim" aria-label="Close the notice: {headline}" onclick={() => reserving.dismiss(id)}>Close</button>
    </p>
  {/each}
</div>

<style>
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
  .note:last-child {
    margin-bottom: var(--s5);
  }
  button {
    flex: none;
  }
</style>
