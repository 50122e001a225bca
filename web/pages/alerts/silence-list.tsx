import { useState } from 'preact/hooks'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { SilenceRow } from '../../components/node-silences.tsx'
import { useSilencesPoll } from '../../lib/use-silences.ts'
import { RecordCard } from './record-card.tsx'

/** Lists the silences of all nodes, event types and threshold rules. */
export function SilenceList() {
  const { data, error, refresh } = useSilencesPoll()
  const [action, setAction] = useState<AdminAction>()
  return (
    <RecordCard title="Silences" count={data?.silences.length} error={error}>
      {action && (
        <AdminActionForm
          key={action.title}
          action={action}
          onDone={refresh}
          onClose={() => setAction(undefined)}
        />
      )}
      {!error &&
        data?.silences.map((silence) => (
          <SilenceRow key={silence.name} silence={silence} label="Silenced" onAction={setAction} />
        ))}
    </RecordCard>
  )
}
