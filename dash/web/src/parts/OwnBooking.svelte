<!-- OwnBooking - a row of the user's reservations for a booking that has not started. -->
<script lang="ts">
  import { destroyVm } from '../lib/api'
  import { periodText, type Booking } from '../lib/bookings'
  import { live } from '../lib/live.svelte'
  import { refusalText } from '../lib/refusal'
  import { reserving } from '../lib/reserving.svelte'
  import { denial } from '../lib/rights'
  import Act from './Act.svelte'
  import Question from './Question.svelte'

  let { booking }: { booking: Booking } = $props()

  let question: Question
  const period = $derived(periodText(booking.startsMs, booking.endsMs, live.now))
  const remark = $derived(booking.missed ? 'Missed, because the machine was not free in time' : booking.startsMs < live.now ? 'It begins once the machine is free' : '')

  async function submit(): Promise<string> {
    const error = await destroyVm(booking.id, '').then(() => '', refusalText)
    reserving.bookings++
    return error
  }
</script>

<li tabindex="-1" data-vm={booking.id} data-booking>
  <div class="what">
    <span><span class="name">{booking.name}</span> on <a href="/machine/{booking.machine}">{booking.machine}</a></span>
    <span class="muted small numbers">Booked for {period}{remark && ` · ${remark}`}</span>
  </div>
  <div class="acts"><Act class="slim" denied={denial(live.who, 'destroy')} onpress={() => question.open()} aria-label="Give up {booking.name}">Give up…</Act></div>
  <Question bind:this={question} title="Give up the booking of {booking.machine}?" verb="Give up" danger {submit}>
    <p>Others can then take the machine for {period}.</p>
  </Question>
</li>

<style>
  li {
    align-items: center;
  }
</style>
