<!--
  Useless - the useless machine: a map with a light wherever there are machines, and one button. It
  starts near the visitor, says hello, and turns itself off.
-->
<script lang="ts">
  import { geoNaturalEarth1, geoPath, type GeoPermissibleObjects } from 'd3-geo'
  import { feature } from 'topojson-client'
  import type { GeometryCollection, Topology } from 'topojson-specification'
  import land110 from 'world-atlas/land-110m.json'
  import type { Region } from '../core/types'
  import { count, word } from '../lib/format'
  import { place, type Label } from '../lib/labels'
  import { USELESS } from '../lib/launcher.svelte'
  import { live } from '../lib/live.svelte'
  import { near } from '../lib/near.svelte'
  import { route } from '../lib/route.svelte'
  import LaunchButton from '../parts/LaunchButton.svelte'
  import NearSelect from '../parts/NearSelect.svelte'
  import Shape from '../parts/Shape.svelte'

  const WIDTH = 1000
  const HEIGHT = 440
  const LETTER = 7.6
  const LINE = 15
  /** A phone shrinks the map, so its names are this much larger, and fewer of them fit. */
  const PHONE = 2.5

  const topology = land110 as unknown as Topology<{ land: GeometryCollection }>
  const land: GeoPermissibleObjects = feature(topology, topology.objects.land)
  const projection = geoNaturalEarth1()
    .fitExtent([[0, 0], [WIDTH, HEIGHT]], { type: 'MultiPoint', coordinates: [[-168, -52], [180, -52], [-168, 76], [180, 76]] })
    .clipExtent([[0, 0], [WIDTH, HEIGHT]])
  const shape = geoPath(projection).digits(1)(land) ?? ''

  // which sites there are changes seldom, and their sums many times a second
  const sites = $derived(live.regions.filter((region) => region.machines > 0 && region.latitude !== null && region.longitude !== null))
  const key = $derived(sites.map((region) => region.code).join())
  let drawn = ''
  let marks: readonly { region: Region; x: number; y: number; label: Label | null; large: Label | null }[] = []
  const lights = $derived.by(() => {
    if (drawn !== key) {
      drawn = key
      const points = sites.map((region) => {
        const [x, y] = projection([region.longitude ?? 0, region.latitude ?? 0]) ?? [0, 0]
        const width = (region.city || region.code).length * LETTER
        return { x, y, radius: 9, width, height: LINE, weight: 1 }
      })
      const labels = place(points, WIDTH, HEIGHT)
      const large = place(points.map((one) => ({ ...one, radius: 14, width: one.width * PHONE, height: LINE * PHONE })), WIDTH, HEIGHT)
      marks = sites.map((region, i) => ({ region, x: points[i]?.x ?? 0, y: points[i]?.y ?? 0, label: labels[i] ?? null, large: large[i] ?? null }))
    }
    return marks
  })
  /** Where it would go; where nothing can run, the nearest site at all. */
  const target = $derived((near.for(USELESS.cores, USELESS.memory, true) ?? near.region)?.code)

  const pathOf = (region: Region): string => `/machines?region=${region.code}`
  /** A glow covers the lights and names of neighbours. So a name counts first, and then the nearest light. */
  function pressed({ currentTarget, clientX, clientY }: MouseEvent & { currentTarget: SVGGElement }): Region | undefined {
    const name = document.elementsFromPoint(clientX, clientY).find((one) => one instanceof SVGTextElement)
    const at = new DOMPoint(clientX, clientY).matrixTransform(currentTarget.getScreenCTM()?.inverse())
    const away = ({ x, y }: { x: number; y: number }): number => Math.hypot(x - at.x, y - at.y)
    return live.region(name?.parentElement?.dataset['light'] ?? '') ?? [...lights].sort((a, b) => away(a) - away(b))[0]?.region
  }
  /** Empty: all its machines answer. A light keeps the region as it was when the map was laid out. */
  function lackOf(code: string): string {
    const region = live.region(code)
    return region === undefined || live.stale(region) ? 'unreachable' : region.unreachable > 0 ? `${count(region.unreachable)} unreachable` : ''
  }
</script>

<div class="useless">
  <h1>The useless machine</h1>
  <p class="muted">This demo VM starts near you, says hello, and turns itself off.</p>
  <svg
    viewBox="0 0 {WIDTH} {HEIGHT}"
    role="img"
    aria-label="World map of regions: {sites.map((region) => region.city || region.code).join(', ') || 'none yet'}"
  >
    <defs>
      <pattern id="dots" width="8" height="8" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><circle cx="4" cy="4" r="2.2" /></pattern>
      <pattern id="large-dots" width="14" height="14" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><circle cx="7" cy="7" r="4.2" /></pattern>
    </defs>
    <path d={shape} />
    {#each lights as one (one.region.code)}
      {const lack = $derived(lackOf(one.region.code))}
      <!-- The list below has the same links for the keyboard. -->
      <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
      <g class={{ near: one.region.code === target, partly: lack !== '', dark: lack === 'unreachable' }} data-light={one.region.code} onclick={(event) => route.go(pathOf(pressed(event) ?? one.region))}>
        <title>{one.region.city || one.region.code}{lack && `: ${lack}`}</title>
        <circle class="glow" cx={one.x} cy={one.y} r="18" />
        <circle class="light" cx={one.x} cy={one.y} r="5.5" />
        {#if one.label !== null}<text x={one.label.x} y={one.label.y} dy="0.35em">{one.region.city || one.region.code}</text>{/if}
        {#if one.large !== null}<text class="large" x={one.large.x} y={one.large.y} dy="0.35em">{one.region.city || one.region.code}</text>{/if}
      </g>
    {/each}
  </svg>
  <div class="under">
    <LaunchButton />
    <NearSelect />
  </div>
  <ul class="small" aria-label="Regions" data-regions>
    {#each sites as region (region.code)}
      {const lack = $derived(lackOf(region.code))}
      <li class="tag">{#if lack !== ''}<Shape tone="warn" size={12} />{/if}<a href={pathOf(region)}>{region.city || region.code}{lack && `: ${lack}`}</a></li>
    {/each}
  </ul>
</div>
<p class="same">
  Command line: <code>flyrpc launch --region {word(target ?? 'SIN')} --memory 100MB --cores 1 --useless --wait</code>
</p>

<style>
  .useless {
    text-align: center;
  }
  h1 + p {
    margin-top: 6px;
  }
  svg {
    display: block;
    width: 100%;
    height: auto;
    margin-top: var(--s2);
  }
  pattern circle {
    fill: var(--land);
  }
  path {
    fill: url(#dots);
  }
  .glow {
    fill: var(--glow);
  }
  .light {
    fill: var(--light);
    stroke: var(--light-line);
  }
  g {
    cursor: pointer;
  }
  .partly .light {
    stroke: var(--warn);
    stroke-width: 3px;
  }
  .dark .light {
    fill: var(--page);
  }
  .dark .glow {
    fill: transparent;
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    justify-content: center;
    gap: var(--s2) var(--s4);
    margin-top: var(--s5);
  }
  text.large {
    display: none;
    font-size: 32px;
    stroke-width: 8px;
  }
  text {
    fill: var(--soft);
    font: 500 13px var(--sans);
    text-anchor: middle;
    paint-order: stroke;
    stroke: var(--page);
    stroke-width: 4px;
    stroke-linejoin: round;
  }
  .near text {
    fill: var(--text);
    font-weight: 600;
  }
  .under {
    position: relative;
    display: grid;
    justify-items: center;
    gap: var(--s4);
    margin-top: -36px;
  }
  @media (max-width: 760px) {
    .under {
      margin-top: var(--s5);
    }
    text {
      display: none;
    }
    text.large {
      display: inline;
    }
    path {
      fill: url(#large-dots);
    }
    .light {
      r: 10px;
    }
    .glow {
      r: 34px;
    }
  }
</style>
