import type { RefObject } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'

interface Mention {
  readonly element: HTMLElement
  readonly keys: readonly string[]
  readonly setRepeated: (keys: string) => void
}

const mentions = new Set<Mention>()

function assignMentions(): void {
  const inPageOrder = [...mentions].sort((a, b) =>
    a.element.compareDocumentPosition(b.element) & Node.DOCUMENT_POSITION_FOLLOWING ? -1 : 1,
  )
  const seen = new Set<string>()
  for (const { keys, setRepeated } of inPageOrder) {
    setRepeated(JSON.stringify(keys.filter((key) => seen.has(key))))
    for (const key of keys) seen.add(key)
  }
}

/** Returns the items that no element further up the page shows. */
export function useFirstMentions<T extends { readonly key: string }>(
  ref: RefObject<HTMLElement | null>,
  items: readonly T[],
): T[] {
  // JSON, so that an unchanged list causes no render.
  const [repeated, setRepeated] = useState('[]')
  const keys = items.map(({ key }) => key)
  useLayoutEffect(() => {
    const element = ref.current
    // What can be closed, or overlays the page, neither hides a message elsewhere nor relies on one.
    if (!element || element.closest('details, dialog, header, [role=dialog]')) return
    const mention = { element, keys, setRepeated }
    mentions.add(mention)
    assignMentions()
    return () => {
      mentions.delete(mention)
      assignMentions()
    }
  }, [JSON.stringify(keys)])
  const repeatedKeys: readonly string[] = JSON.parse(repeated)
  return items.filter(({ key }) => !repeatedKeys.includes(key))
}
