import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { useInitialFocus } from '../../lib/use-initial-focus.ts'

interface Field {
  readonly name: string
  readonly label: string
  readonly hint: string
}

const ENDS: readonly Field[] = [
  { name: 'from', label: 'Source', hint: 'Host, IP or MAC' },
  { name: 'to', label: 'Destination', hint: 'Host, IP or MAC' },
]
const OPTIONS: readonly Field[] = [
  { name: 'vlan', label: 'VLAN (MAC only)', hint: '' },
  { name: 'vrf', label: 'VRF', hint: 'default' },
  { name: 'protocol', label: 'Protocol', hint: 'icmp, tcp, udp' },
  { name: 'port', label: 'Port', hint: '' },
  { name: 'source-port', label: 'Source port', hint: 'any' },
  { name: 'size', label: 'Size (bytes)', hint: '' },
]

/** Unused options are folded, so that the answer is on the first screen of a phone. */
export function TraceForm({ needsVlan }: { readonly needsVlan: boolean }) {
  const { path, search } = useLocation()
  const firstEmpty = ENDS.find(({ name }) => !search.get(name))
  const focused = useInitialFocus<HTMLInputElement>()
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    const values = [...ENDS, ...OPTIONS].map(({ name }) => [name, String(form.get(name)).trim()])
    navigate(buildUrl(path, Object.fromEntries(values)))
  }
  const toInput = (field: Field) => (
    <label key={field.name}>
      {field.label}
      <input
        ref={field === firstEmpty ? focused : null}
        name={field.name}
        defaultValue={search.get(field.name) ?? ''}
        placeholder={field.hint}
        required={ENDS.includes(field)}
        autocapitalize="none"
        spellcheck={false}
      />
    </label>
  )
  return (
    <form autocomplete="off" class="trace-form" onSubmit={submit}>
      <div class="trace-ends">
        {ENDS.map(toInput)}
        <button type="submit" class="primary">
          Trace
        </button>
      </div>
      <details open={needsVlan || OPTIONS.some(({ name }) => search.get(name))}>
        <summary>VRF, VLAN, protocol and size</summary>
        <div>{OPTIONS.map(toInput)}</div>
      </details>
    </form>
  )
}
