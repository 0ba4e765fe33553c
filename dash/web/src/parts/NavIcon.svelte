<!-- NavIcon - small pictures of the views for the menu. -->
<script lang="ts">
  import type { View } from '../lib/route.svelte'
  interface Props {
    icon: View | 'more' | 'colours' | 'who'
  }
  let { icon }: Props = $props()

  const WHO = 'M9 3.2a2.6 2.6 0 1 0 0 5.2 2.6 2.6 0 0 0 0-5.2M3.8 15c.2-3 2.2-4.6 5.2-4.6s5 1.6 5.2 4.6'
  const PATHS: Partial<Record<Props['icon'], string>> = {
    overview: 'M2.8 8.6 9 3l6.2 5.6M4.5 7.5V15h9V7.5M7.5 15v-4h3v4',
    apps: 'M3 6.5 9 3l6 3.5L9 10zM3 10.5 9 14l6-3.5',
    vms: 'M2.8 4h12.4v10H2.8zM5.8 7l2.4 2-2.4 2M9.8 11.3h2.8',
    machines: 'M3 3.3h12v4.5H3zM3 10.2h12v4.5H3zM5.6 5.5h.1M5.6 12.4h.1',
    reservations: 'M3 3v12M3 5h7M3 9h12M3 13h4.5',
    usage: 'M4 15V9M9 15V3M14 15V6.5',
    members: 'M9 2.8a1.9 1.9 0 1 0 0 3.8 1.9 1.9 0 0 0 0-3.8M4.2 11.4a1.9 1.9 0 1 0 0 3.8 1.9 1.9 0 0 0 0-3.8M13.8 11.4a1.9 1.9 0 1 0 0 3.8 1.9 1.9 0 0 0 0-3.8M8 6.4l-2.8 5M10 6.4l2.8 5M6.2 13.3h5.6',
    history: 'M3.2 9A5.9 5.9 0 1 0 5 4.7L3.2 6.4M3.2 3.2v3.2h3.2M9 5.8V9l2.3 1.5',
    useless: 'M9 3a6 6 0 1 0 0 12A6 6 0 0 0 9 3M9 7.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6',
    work: 'M3 4.5h12M3 9h12M3 13.5h7M13 11.8l2 1.7-2 1.7',
    settings: 'M3 5.5h7M13.4 5.5H15M11.7 3.8v3.4M3 12.5h1.6M8 12.5h7M6.3 10.8v3.4',
    backups: 'M3.5 4.8c0-2.6 11-2.6 11 0s-11 2.6-11 0v8.4c0 2.6 11 2.6 11 0V4.8M3.5 9c0 2.6 11 2.6 11 0',
    users: 'M7 3.6a2.4 2.4 0 1 0 0 4.8 2.4 2.4 0 0 0 0-4.8M2.3 14.6c.2-2.8 2-4.2 4.7-4.2s4.5 1.4 4.7 4.2M11.8 3.8a2.3 2.3 0 0 1 0 4.4M13.4 10.8c1.4.6 2.2 1.9 2.3 3.8',
    more: 'M4 9h.1M9 9h.1M14 9h.1',
    colours: 'M9 3a6 6 0 1 0 0 12A6 6 0 0 0 9 3v12M11 4v10M13 5.5v7',
    who: WHO,
  }
</script>

<svg viewBox="0 0 18 18" width="18" height="18" aria-hidden="true" focusable="false"><path d={PATHS[icon]} /></svg>

<style>
  svg {
    flex: none;
    fill: none;
    stroke: currentColor;
    stroke-width: 1.5;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
</style>
