import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { fetchConsoleJson } from '../../lib/api.ts'
import { buildUrl, navigate } from '../../lib/router.ts'
import { listSuggestions, parseSearch, SEARCH_HINT } from './query.ts'

/** The header's search button, with its keyboard shortcuts and its dialog. */
export function SearchButton() {
  const [isOpen, setOpen] = useState(false)
  useLayoutEffect(() => {
    const openOnShortcut = (event: KeyboardEvent) => {
      if (!isSearchShortcut(event)) return
      event.preventDefault()
      setOpen(true)
    }
    addEventListener('keydown', openOnShortcut)
    return () => removeEventListener('keydown', openOnShortcut)
  }, [])
  return (
    <>
      <button
        type="button"
        class="search-button"
        aria-label="Search"
        aria-haspopup="dialog"
        aria-keyshortcuts="/ Control+K Meta+K"
        title="Search (/ or Ctrl-K)"
        onClick={() => setOpen(true)}
      >
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <circle cx="7" cy="7" r="4.500" />
          <path d="m10.500 10.500 3.500 3.500" />
        </svg>
        <span>Search</span>
        <kbd>/</kbd>
      </button>
      {isOpen && <SearchDialog onClose={() => setOpen(false)} />}
    </>
  )
}

function isSearchShortcut(event: KeyboardEvent): boolean {
  const { key, ctrlKey, metaKey, altKey, shiftKey, target } = event
  if (event.defaultPrevented || event.isComposing || altKey) return false
  if (location.pathname.startsWith('/terminal') || document.querySelector('dialog[open]')) return false
  const isInField = target instanceof Element && target.matches('input, textarea, select')
  if (!ctrlKey && !metaKey) return key === '/' && !isInField
  // In a field on macOS, Ctrl-K deletes the rest of the line.
  const isEditingKey = isInField && ctrlKey && navigator.userAgent.includes('Mac')
  return key?.toLowerCase() === 'k' && !shiftKey && !isEditingKey
}

/** A modal combobox. It loads the hostnames once, so typing sends no requests. */
function SearchDialog({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [text, setText] = useState('')
  const [position, setPosition] = useState(0)
  // Null if they could not be loaded.
  const [hostnames, setHostnames] = useState<readonly string[] | null>([])
  useLayoutEffect(() => dialog.current!.showModal(), [])
  useEffect(() => {
    fetchConsoleJson<{ agents: { hostname: string }[] }>(buildUrl(toRestPath('agents'))).then(
      ({ agents }) => setHostnames(agents.map(({ hostname }) => hostname)),
      () => setHostnames(null),
    )
  }, [])
  const suggestions = listSuggestions(text, hostnames ?? [])
  const active = Math.min(position, suggestions.length - 1)
  const parsed = parseSearch(text)
  // The browser restores the focus when a modal dialog closes.
  const close = () => {
    dialog.current!.close()
    onClose()
  }
  const search = (q: string) => {
    close()
    const site = location.pathname.startsWith('/sites')
      ? 'all'
      : new URLSearchParams(location.search).get('site')
    navigate(buildUrl('/search', { q, site: site ?? '' }))
    scrollTo(0, 0)
  }
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (event.isComposing || (step === undefined && event.key !== 'Enter')) return
    event.preventDefault()
    if (step !== undefined) setPosition((active + step + suggestions.length) % suggestions.length || 0)
    else if (text.trim() !== '') search(suggestions[active]?.search ?? text.trim())
  }
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: Escape also closes it
    <dialog
      ref={dialog}
      class="search-dialog"
      aria-label="Search"
      onClose={onClose}
      onClick={({ target }) => target === dialog.current && close()}
    >
      <div class="search-field">
        <input
          type="text"
          role="combobox"
          aria-label={SEARCH_HINT}
          aria-autocomplete="list"
          aria-expanded={active >= 0}
          aria-controls="search-options"
          aria-activedescendant={active >= 0 ? `search-option-${active}` : undefined}
          aria-describedby="search-help"
          placeholder={SEARCH_HINT}
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
          enterkeyhint="search"
          value={text}
          onInput={({ currentTarget }) => {
            setText(currentTarget.value)
            setPosition(0)
          }}
          onKeyDown={onKeyDown}
        />
        <button type="button" class="plain" onClick={close}>
          Close
        </button>
      </div>
      <div id="search-options" role="listbox" aria-label="Suggestions" hidden={active < 0}>
        {suggestions.map((suggestion, i) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the combobox handles the keys
          <div
            key={suggestion.search}
            id={`search-option-${i}`}
            role="option"
            tabIndex={-1}
            aria-selected={i === active}
            onClick={() => search(suggestion.search)}
          >
            {suggestion.label}
          </div>
        ))}
      </div>
      <p id="search-help" class="muted">
        {text.trim() !== '' && parsed.kind === 'invalid'
          ? parsed.reason
          : hostnames === null
            ? 'Hostnames could not be loaded, so none are suggested.'
            : 'Examples: leaf01 swp51, 10.1.2.3, 10.1.2.0/24, 0002.0000.001a, vni 4001'}
      </p>
    </dialog>
  )
}
