import { repairAof } from '../store/aof/repair.ts'

/**
 * Started by cts-auth, as the services' user, for a store whose append only file has holes:
 * `netq-aof-repair <folder>`. Prints how many zeros it took out.
 */
async function main([directory = '']: readonly string[]): Promise<void> {
  process.stdout.write(`${await repairAof(directory)}\n`)
}

main(process.argv.slice(2)).catch((error: Error) => {
  process.stderr.write(`${error.message}\n`)
  process.exitCode = 1
})
