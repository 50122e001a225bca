/** Takes the place of a section that would otherwise look empty. */
export function NotProvidedSection({ title }: { readonly title: string }) {
  return (
    <section class="node-section" aria-label={title}>
      <div class="node-toolbar">
        <h2>{title}</h2>
        <span class="muted">not provided by this device</span>
      </div>
    </section>
  )
}
