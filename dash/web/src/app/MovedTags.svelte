<!-- MovedTags - says when the tag of an image that the app runs has moved. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { changeApp } from '../lib/change'
  import { keep, kept } from '../lib/kept'
  import type { Page } from './page.svelte'
  import { movedText, rememberedCheck, tagCheckOf, type TagCheck } from './tags'

  const { page, withUnknown }: { page: Page; withUnknown: boolean } = $props()
  /** The live release, once its settings are known to name an image. Otherwise 0. */
  const release = $derived.by(() => {
    const config = page.config.value
    return config !== null && config.release === page.app?.release && config.processes.some((one) => one.image !== null) ? config.release : 0
  })
  let check = $state.raw<TagCheck | null>(null)

  /** The release whose check is still wanted. 0: none. */
  let awaited = 0

  async function load(wanted: number): Promise<void> {
    const key = `tags.${page.name}`
    check = rememberedCheck(kept(key), wanted, Date.now())
    if (check === null) {
      const end = await changeApp('POST', `${page.path}/outdated`, undefined, () => undefined).catch(() => null)
      const fresh = end === null ? null : tagCheckOf(end.result, wanted, Date.now())
      if (fresh !== null && wanted === awaited) {
        check = fresh
        keep(key, JSON.stringify(fresh))
      }
    }
  }

  $effect(() => {
    const wanted = (awaited = release)
    if (wanted !== 0) {
      untrack(() => void load(wanted))
    }
    return () => (awaited = 0)
  })
</script>

{#if check !== null && check.release === release}
  {#if check.moved.length > 0}
    <p class="note" data-moved-tags>{movedText(check.moved)} {#if page.database}To update the database, run <code>flyrpc databases update {page.name}</code>.{:else}To update the app, <a href="/app/{page.name}?tab=source" data-in-place>redeploy it</a> with newer images.{/if}</p>
  {/if}
  {#if withUnknown && check.unknown.length > 0}
    <p class="muted small" data-unknown-tags>
      The cluster could not check {check.unknown.join(', ')} for updates.
    </p>
  {/if}
{/if}

<style>
  p {
    margin-top: var(--s4);
    overflow-wrap: anywhere;
  }
</style>
