<!-- Work - queues with their depth and speed; of one its jobs, and of all what failed, to be tried again. -->
<script lang="ts">
  import { age, count, plural, word } from '../lib/format'
  import { live } from '../lib/live.svelte'
  import { poll } from '../lib/poll'
  import { route } from '../lib/route.svelte'
  import { cancelJob, jobs, JOBS_MAX, queues, rate, remember, retryJob, stateOf, workers, type Job, type Moment, type Queue, type Worker } from '../lib/work'
  import Chart from '../parts/Chart.svelte'
  import Command from '../parts/Command.svelte'
  import Question from '../parts/Question.svelte'
  import Shape from '../parts/Shape.svelte'

  const LOOK_MS = 2000

  let all = $state.raw<readonly Queue[]>([])
  let listed = $state.raw<readonly Job[]>([])
  let busy = $state.raw<readonly Worker[]>([])
  let past = $state.raw<ReadonlyMap<string, readonly Moment[]>>(new Map())
  let loaded = $state(false)
  let refused = $state('')
  let schedule = $state.raw<Job | null>(null)
  let deleting: Question

  const name = $derived(route.get('q'))
  const one = $derived(all.find((queue) => queue.name === name))
  const moments = $derived(past.get(name) ?? [])
  const most = $derived(Math.max(1, ...moments.map((moment) => moment.open)))
  const failed = $derived(all.reduce((sum, queue) => sum + queue.failed, 0))
  const total = $derived(one === undefined ? failed : one.pending + one.accepted + one.working + one.worked + one.failed)

  async function look(): Promise<number> {
    try {
      const [now, jobsNow, workersNow] = await Promise.all([queues(), jobs(name), workers()])
      const timeMs = Date.now()
      past = new Map(now.map((queue) => [queue.name, remember(past.get(queue.name) ?? [], queue, timeMs)]))
      all = now
      listed = jobsNow
      busy = workersNow
      loaded = true
      refused = ''
    } catch (thrown) {
      refused = thrown instanceof Error ? thrown.message : String(thrown)
    }
    return LOOK_MS
  }
  $effect(() => {
    void name
    return live.has('read') ? poll(look) : undefined
  })

  async function act(what: (id: string) => Promise<void>, id: string): Promise<void> {
    try {
      await what(id)
    } catch (thrown) {
      refused = thrown instanceof Error ? thrown.message : String(thrown)
      return
    }
    await look()
  }

  function speed(queue: Queue): string {
    const now = rate(past.get(queue.name) ?? [])
    return now === null ? '' : `${now < 10 ? now.toFixed(1) : count(Math.round(now))}/s`
  }
</script>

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
{:else if loaded && all.length === 0}
  <div class="none">
    <h2>No queues yet</h2>
    <p class="muted">Submit a job to create a queue. Any program can be a worker:</p>
    <Command text="flyrpc work put thumbs <photo.json" />
    <Command text="flyrpc work run thumbs -- ./resize.sh" />
  </div>
{:else}
  {#if refused !== ''}<p class="note warn" role="alert">{refused}</p>{/if}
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
          <tr><td colspan="6" class="muted">Loading queues…</td></tr>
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

  {#if listed.length > 0}
    <h2 class="gap">{one === undefined ? 'Failed jobs' : 'Jobs'}</h2>
    {#if listed.length >= JOBS_MAX}
      <p class="muted small" data-more>
        The list ends after {JOBS_MAX}{total > JOBS_MAX ? ` of ${count(total)}` : ''} jobs. <code>flyrpc work {one === undefined ? 'dead' : `list ${word(one.name)}`} --limit 1000</code> shows more.
      </p>
    {/if}
    <table class="rows jobs">
      <tbody>
        {#each listed as job (job.id)}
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
              {#if live.has('run') && job.status === 'failed'}
                <button class="button" onclick={() => void act(retryJob, job.id)}>Retry</button>
              {:else if live.has('run') && job.times !== ''}
                <button class="button" onclick={() => ((schedule = job), deleting.open())}>Delete…</button>
              {:else if live.has('run') && job.status !== 'worked'}
                <button class="button" onclick={() => void act(cancelJob, job.id)}>Cancel</button>
              {/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}

  {#if busy.length > 0}
    <h2 class="gap">Workers</h2>
    <table class="rows workers">
      <tbody>
        {#each busy.filter((worker) => one === undefined || worker.queue === one.name) as worker (worker.name + worker.queue)}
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
