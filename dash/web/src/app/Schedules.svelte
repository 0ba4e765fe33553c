<!-- Schedules - the commands that the cluster runs in an app's main process at set times. -->
<script lang="ts">
  import Act from '../parts/Act.svelte'
  import Question from '../parts/Question.svelte'
  import type { Page } from './page.svelte'
  import Starts from './Starts.svelte'

  let { page }: { page: Page } = $props()

  const blocked = $derived(page.blocked('change'))
  let setting: Question
  let removing: Question
  let known = $state(false)
  let name = $state('')
  let times = $state('')
  let command = $state('')

  const commandOf = (schedule: string): string => page.config.value?.schedules.find((one) => one.name === schedule)?.command ?? ''
  function ask(question: Question, schedule?: { name: string; times: string }): void {
    known = schedule !== undefined
    name = schedule?.name ?? ''
    times = schedule?.times ?? ''
    command = commandOf(name)
    question.open()
  }
  const send = (body: Record<string, unknown>): Promise<string> => page.change('Changing the schedules…', 'POST', `${page.path}/schedules`, body)
</script>

<section class="sect" aria-labelledby="schedules-title" data-list="schedules">
  <div class="bar">
    <h2 id="schedules-title">Schedules</h2>
    <span class="muted small">times are in {page.detail?.time_zone ?? 'UTC'}; <a href="/work">Queues</a> lists the runs</span>
    <Act class="slim end" denied={blocked} onpress={() => ask(setting)} data-add>Add a schedule…</Act>
  </div>
  <ul class="items">
    {#each page.detail?.schedules ?? [] as one (one.name)}
      <li data-schedule={one.name}>
        <div class="what"><strong>{one.name}</strong><code class="muted">{one.times}</code><code>{commandOf(one.name)}</code></div>
        <div class="acts">
          <Act class="slim" denied={blocked} onpress={() => ask(setting, one)} aria-label="Edit {one.name}" data-edit>Edit…</Act>
          <Act class="slim" denied={blocked} onpress={() => ask(removing, one)} aria-label="Remove {one.name}" data-remove>Remove…</Act>
        </div>
      </li>
    {:else}
      <li class="muted">No schedules. A schedule runs a command in a replica of {page.detail?.processes[0]?.name}.</li>
    {/each}
  </ul>
</section>

<Question bind:this={setting} title={known ? `Change ${name}` : 'Add a schedule'} verb="Save and deploy" cause={page.cause} submit={(more) => send({ set: { [name]: `${times.trim()} ${command}` }, ...more })}>
  <Starts app={page.app} />
  {#if !known}<label>Name <input class="field" required pattern={'\\w{1,32}'} title="1 to 32 letters, digits and _" autocapitalize="off" spellcheck="false" bind:value={name} /></label>{/if}
  {#if !known && page.detail?.schedules.some((one) => one.name === name)}<p class="note warn" role="status" data-replaces>This replaces the present schedule {name}.</p>{/if}
  <label>
    Times: minute, hour, day, month and weekday, or @daily
    <input class="field mono" required pattern={' *(@[a-z]+|[^ ]+( +[^ ]+){4}) *'} title="Five crontab fields, or a word such as @daily" placeholder="0 3 * * *" autocapitalize="off" spellcheck="false" bind:value={times} />
  </label>
  <label>Shell command <textarea class="field mono" rows="2" required autocapitalize="off" spellcheck="false" bind:value={command}></textarea></label>
</Question>
<Question bind:this={removing} title="Remove the schedule {name}?" verb="Remove and deploy" danger cause={page.cause} submit={(more) => send({ unset: [name], ...more })}>
  <Starts app={page.app} />
  <p>If the app's files declare this schedule, the next deploy adds it again.</p>
</Question>
