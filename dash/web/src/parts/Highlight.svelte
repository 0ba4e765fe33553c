<!-- Highlight - lights up the positioned element around it for a moment, each time that `cause` changes. -->
<script lang="ts">
  let { cause }: { cause: string | undefined } = $props()
</script>

{#if cause !== undefined}
  {#key cause}<span aria-hidden="true" data-highlight></span>{/key}
{/if}

<style>
  span {
    position: absolute;
    inset: var(--reach, 0);
    border: 2px solid var(--light-line);
    border-radius: var(--r-small);
    background: var(--glow);
    opacity: 0;
    pointer-events: none;
    animation: fade var(--highlight) ease-in;
  }
  @keyframes fade {
    from {
      opacity: 1;
    }
  }
  @media (prefers-reduced-motion: reduce) {
    span {
      animation-timing-function: step-end;
    }
  }
</style>
