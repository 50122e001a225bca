import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

interface DialogProps {
  readonly children: ComponentChildren
  readonly onClose: () => void
}

/** A modal dialog. The browser keeps the focus inside it, and returns the focus when it closes. */
export function Dialog({ children, onClose }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const dialog = element.current!
    dialog.setAttribute('aria-label', dialog.querySelector('h2')!.textContent)
    dialog.showModal()
    // The first field that the user must fill in.
    dialog.querySelector<HTMLElement>(':is(input, select, textarea):invalid')?.focus()
    return () => dialog.close()
  }, [])
  return (
    <dialog ref={element} class="settings-dialog" onCancel={onClose}>
      {children}
    </dialog>
  )
}
