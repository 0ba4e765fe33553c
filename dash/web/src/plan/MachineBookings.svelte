<!-- MachineBookings - all bookings of one machine, and who waits for it. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { emptyText } from '../lib/absent'
  import { groupsOf } from '../lib/bookings'
  import { BOOKINGS, followMachine } from './holdings.svelte'
  import Absent from '../parts/Absent.svelte'
  import Awaited from './Awaited.svelte'
  import BookingRow from './BookingRow.svelte'
  import Fold from './Fold.svelte'

  let { machine }: { machine: string } = $props()

  const SHOWN = 10

  const holdings = followMachine(untrack(() => machine), BOOKINGS)
  const absent = $derived(holdings.value?.absent ?? [])
  const groups = $derived(groupsOf(holdings.value?.vms ?? []))
</script>

<section class="sect" aria-labelledby="bookings-title" data-bookings>
  <div class="bar"><h2 id="bookings-title">Bookings</h2><Awaited {machine} /><a href="/reservations?q=name%3D{machine}">Show the timeline</a></div>
  <Absent nodes={absent} what="bookings" />
  {#if holdings.error !== ''}<p class="note warn" role="status">The bookings could not be listed: {holdings.error}</p>{/if}
  <ul class="items">
    <Fold items={groups} what="bookings" shown={SHOWN} id={(group) => group.key}>
      {#snippet row(group)}<BookingRow {group} />{/snippet}
    </Fold>
    {#if groups.length === 0}<li class="muted">{holdings.value === null ? 'They are not known yet.' : emptyText(absent, 'Nobody has booked it.')}</li>{/if}
  </ul>
</section>
