/** Migrates a history database and is killed after some chunks: `node migration-child.ts <path> <chunks>`. */
import { migrateHistory } from '../../../src/history/storage/migration.ts'

const ignore = () => {}
let remaining = Number(process.argv[3])
await migrateHistory(
  process.argv[2]!,
  { debug: ignore, info: ignore, warning: ignore, error: ignore },
  { ready: async () => {}, alive: () => void (--remaining === 0 && process.kill(process.pid, 'SIGKILL')) },
)
