import { setFlagsFromString } from 'node:v8'
import { runContainerCommand } from '../netq-container.ts'

// The entry point does little, and runs for as long as the container.
setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1')

await runContainerCommand(process.argv.slice(2))
