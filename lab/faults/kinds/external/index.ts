import { hangingBackupDirectory } from './backup-directory.ts'
import type { ExternalFault } from './external-fault.ts'
import { hangingNameServers } from './name-servers.ts'
import { refusingReceiver } from './refusing-receiver.ts'
import { routeLeak } from './route-leak.ts'
import { slowReceiver } from './slow-receiver.ts'
import { restoreWhilePageWaits } from './waiting-page.ts'

export const externalFaults: readonly ExternalFault[] = [
  hangingNameServers,
  hangingBackupDirectory,
  slowReceiver,
  refusingReceiver,
  restoreWhilePageWaits,
  routeLeak,
]
