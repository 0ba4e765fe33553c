<!-- Work - queues with their depth and speed; of one its jobs, and of all what failed, to be tried again. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { emptyText } from '../lib/absent'
  import { reasonOf } from '../lib/api'
  import { apps } from '../lib/apps.svelte'
  import { age, count, plural, word } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { route } from '../lib/route.svelte'
  import { appOfQueue, cancelJob, rate, readWork, remember, retryJob, stateOf, type Job, type Moment, type Queue, type Work } from '../lib/work'
  import Absent from '../parts/Absent.svelte'
  import Act from '../parts/Act.svelte'
  import Chart from '../parts/Chart.svelte'
  import Command from '../parts/Command.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'

  const LOOK_MS = 2000

  let work = $state.raw<Work | null>(null)
  let past = $state.raw<ReadonlyMap<string, readonly Moment[]>>(new Map())
  let unread = $state('')
  /** Of the last press. It stays until the next one. */
  let outcome = $state.raw<{ text: string; isRefusal: boolean } | null>(null)
  let schedule = $state.raw<Job | null>(null)
  let deleting: Question

  const name = $derived(route.get('q'))
  const all = $derived(work?.queues ?? [])
  const absent = $derived(work?.absent ?? [])
  const busy = $derived(work?.workers.filter((worker) => name === '' || worker.queue === name) ?? [])
  const one = $derived(all.find((queue) => queue.name === name))
  const moments = $derived(past.get(name) ?? [])
  const most = $derived(Math.max(1, ...moments.map((moment) => moment.open)))
  const failed = $derived(all.reduce((sum, queue) => sum + queue.failed, 0))

  async function look(): Promise<number> {
    const asked = name
    const now = await readWork(asked).catch(reasonOf)
    if (asked !== name) {
      return LOOK_MS
    }
    unread = typeof now === 'string' ? now : ''
    if (typeof now !== 'string') {
      past = new Map(now.queues.map((queue) => [queue.name, remember(past.get(queue.name) ?? [], queue, Date.now())]))
      work = now
    }
    return LOOK_MS
  }
  $effect(() => {
    void name
    outcome = null
    work = untrack(() => work && { ...work, failed: [], others: [] })
    return live.has('read') ? poll(look) : undefined
  })

  /** `done` is what the page then says. */
  async function act(what: (id: string) => Promise<void>, job: Job, done: string): Promise<void> {
    outcome = await what(job.id).then(
      () => ({ text: done, isRefusal: false }),
      (thrown: unknown) => ({ text: `Job ${job.id}: ${reasonOf(thrown)}`, isRefusal: true }),
    )
    await look()
  }
  function cancel(job: Job): Promise<void> {
    const runsOn = job.status === 'working' ? ` Its program on ${job.worker} runs on until the worker notices that, and its result is discarded.` : ''
    return act(cancelJob, job, `Job ${job.id} is cancelled.${runsOn}`)
  }
  /** The app whose release has this schedule, so that only its page can change it. */
  function appOf(job: Job): string | undefined {
    const named = appOfQueue(job.queue)
    return apps.all.find((app) => app.name === named?.name && app.owner === named.owner)?.name
  }

  function speed(queue: Queue): string {
    const now = rate(past.get(queue.name) ?? [])
    return now === null ? '' : `${now < 10 ? now.toFixed(1) : count(Math.round(now))}/s`
  }
</script>

{#snippet list(title: string, jobs: readonly Job[], total: number, command: string)}
  {#if jobs.length > 0}
    <h2 class="gap">{title}</h2>
    {#if total > jobs.length}
      <p class="muted small" data-more>The list has {count(jobs.length)} of {count(total)} jobs. <code>flyrpc work {command} --limit 1000</code> shows more.</p>
    {/if}
    <table class="rows jobs">
      <tbody>
        {#each jobs as job (job.id)}
          <tr data-job={job.id}>
            <td>
              <span class="numbers">{job.id}</span>
              <span class="muted small">
                {one === undefined ? `${job.queue}, ` : ''}{stateOf(job, live.now)} by
                {job.user}{job.attempts > 0 ? `, attempt ${job.attempts} of ${job.attemptsMax}` : ''}{job.worker === '' ? '' : ` by ${job.worker}`}
              </span>
              {#if job.error !== ''}<span class="small">{job.error}</span>{/if}
            </td>
            <td class="right">
              {#if job.times !== '' && appOf(job) !== undefined}
                <a class="button" href="/app/{appOf(job)}?tab=schedules">Open the app</a>
              {:else if live.has('run') && job.status === 'failed'}
                <Act denied="" onpress={() => act(retryJob, job, `Job ${job.id} waits for a worker again.`)}>Retry</Act>
              {:else if live.has('run') && job.times !== ''}
                <button class="button" onclick={() => ((schedule = job), deleting.open())}>Delete…</button>
              {:else if live.has('run') && job.status !== 'worked'}
                <Act denied="" onpress={() => cancel(job)}>Cancel</Act>
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}
{/snippet}

<div class="head">
  <h1 tabindex="-1">{one === undefined ? 'Queues' : one.name}</h1>
  <p class="muted numbers">
    {#if one !== undefined}<a href="/work">all queues</a>{:else if all.length > 0}{plural(all.length, 'queue')}{failed > 0
        ? `, ${plural(failed, 'failed job')}`
        : ''}{/if}
  </p>
</div>

{#if live.who !== null && !live.has('read')}
  <p class="note warn">This token lacks the scope "read": queues cannot be listed.</p>
{:else if work !== null && all.length + absent.length === 0 && unread === ''}
  <div class="none">
    <h2>No queues yet</h2>
    <p class="muted">Submit a job to create a queue. Any program can be a worker:</p>
    <Command text="flyrpc work put thumbs <photo.json" />
    <Command text="flyrpc work run thumbs -- ./resize.sh" />
  </div>
{:else}
  {#if unread !== ''}<p class="note warn" role="alert">The queues could not be read: {unread}</p>{/if}
  <Absent nodes={absent} what="queues and jobs" />
  {#if one === undefined}
    <table class="rows">
      <thead>
        <tr>
          <th scope="col">Queue</th><th scope="col" class="right">Waiting</th><th scope="col" class="right">Working</th>
          <th scope="col" class="right">Failed</th><th scope="col" class="right wide">Workers</th><th scope="col" class="right wide">Done</th>
        </tr>
      </thead>
      <tbody>
        {#each all as queue (queue.name)}
          <tr data-queue={queue.name}>
            <td><a class="name cut" href="/work?q={encodeURIComponent(queue.name)}">{queue.name}</a></td>
            <td class="right numbers">{count(queue.pending + queue.accepted)}</td>
            <td class="right numbers">{count(queue.working)}</td>
            <td class="right numbers">{#if queue.failed > 0}<Shape tone="warn" size={12} /> {/if}{count(queue.failed)}</td>
            <td class="right numbers wide">{count(queue.workers)}</td>
            <td class="right numbers muted wide">{speed(queue)}</td>
          </tr>
        {:else}
          <tr><td colspan="6" class="muted">{unread !== '' ? 'The queues are unknown.' : work === null ? 'Loading queues…' : emptyText(absent, 'No queues.')}</td></tr>
        {/each}
      </tbody>
    </table>
  {:else}
    <Chart
      title="Unfinished jobs"
      now={count(moments.at(-1)?.open ?? 0)}
      most={count(most)}
      limit={count(most)}
      points={moments.map((moment) => ({ timeMs: moment.timeMs, part: moment.open / most }))}
    />
  {/if}

  {@render list('Failed jobs', work?.failed ?? [], one?.failed ?? (name === '' ? failed : 0), name === '' ? 'dead' : `dead ${word(name)}`)}
  {@render list('Jobs', work?.others ?? [], one === undefined ? 0 : one.pending + one.accepted + one.working + one.worked, `list ${word(name)}`)}

  {#if busy.length > 0}
    <h2 class="gap">Workers</h2>
    <table class="rows workers">
      <tbody>
        {#each busy as worker (worker.name + worker.queue)}
          <tr>
            <td>{worker.name}</td>
            <td class="muted">{worker.job === '' ? `waiting for ${worker.queue}` : `working on ${worker.job}`}</td>
            <td class="right numbers muted">{age(live.now - worker.sinceMs)}</td>
            <td class="right numbers muted wide">{plural(worker.done, 'job')} done</td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}
{/if}
{#if outcome !== null}
  <p class={['note outcome', { bad: outcome.isRefusal }]} role={outcome.isRefusal ? 'alert' : 'status'} data-outcome>
    {outcome.text} <button class="button slim" onclick={() => (outcome = null)}>Dismiss</button>
  </p>
{/if}
<p class="same">Command line: <code>flyrpc work stats</code>, <code>flyrpc work dead</code>, <code>flyrpc work workers</code></p>

<Question bind:this={deleting} title="Delete this schedule?" verb="Delete the schedule" danger submit={() => cancelJob(schedule?.id ?? '').then(look).then(() => '')}>
  <p>The cluster no longer submits a job to {schedule?.queue} at <code>{schedule?.times}</code>. The schedule and its data cannot be restored.</p>
</Question>

<style>
  .none {
    display: grid;
    gap: var(--s3);
    max-width: 32rem;
    padding-top: var(--s5);
  }
  .gap {
    margin-top: var(--s5);
  }
  /* It is in view beside any row, and moves none. */
  .outcome {
    position: sticky;
    bottom: calc(5rem + env(safe-area-inset-bottom));
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--s3);
    margin-top: var(--s4);
    box-shadow: var(--shadow);
  }
  .jobs td {
    padding-block: var(--s2);
  }
  .jobs td:first-child,
  .workers td:not(.right) {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .jobs td > span {
    display: block;
  }
  @media (max-width: 760px) {
    .wide {
      display: none;
    }
  }
</style>
