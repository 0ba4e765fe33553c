<!-- MovedTags - says when the tag of an image that the app runs has moved. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { changeApp } from '../lib/api'
  import { keep, kept } from '../lib/kept'
  import type { Page } from './page.svelte'
  import { movedText, rememberedCheck, tagCheckOf, type TagCheck } from './tags'

  const { page }: { page: Page } = $props()
  /** The live release, once its settings are known to name an image. Otherwise 0. */
  const release = $derived.by(() => {
    const config = page.config.value
    return config !== null && config.release === page.app?.release && config.processes.some((one) => one.image !== null) ? config.release : 0
  })
  let check = $state.raw<TagCheck | null>(null)

  async function load(wanted: number): Promise<void> {
    const key = `tags.${page.name}`
    check = rememberedCheck(kept(key), wanted, Date.now())
    if (check === null) {
      const end = await changeApp('POST', `${page.path}/outdated`, undefined, () => undefined).catch(() => null)
      const fresh = end === null ? null : tagCheckOf(end.result, wanted, Date.now())
      if (fresh !== null && wanted === release) {
        check = fresh
        keep(key, JSON.stringify(fresh))
      }
    }
  }

  $effect(() => {
    const wanted = release
    if (wanted !== 0) {
      untrack(() => void load(wanted))
    }
  })
</script>

{#if check !== null && check.release === release}
  {#if check.moved.length > 0}
    <p class="note" data-moved-tags>{movedText(check.moved)} To update the app, <a href="/app/{page.name}?tab=source" data-in-place>redeploy it</a> with newer images, or deploy it with <code>--pull always</code>.</p>
  {/if}
  {#if check.unknown.length > 0}
    <p class="muted small" data-unknown-tags>
      The cluster could not check {check.unknown.join(', ')} for updates. Try <code>flyrpc apps outdated {page.name}</code>.
    </p>
  {/if}
{/if}

<style>
  p {
    margin-top: var(--s4);
    overflow-wrap: anywhere;
  }
</style>
