import { repairAof } from '../store/aof/repair.ts'

/**
 * `netq-aof-repair <directory>`: removes zero-filled holes from an append-only file and prints the number of
 * bytes removed. cts-auth runs it as the service user.
 */
async function main([directory = '']: readonly string[]): Promise<void> {
  process.stdout.write(`${await repairAof(directory)}\n`)
}

main(process.argv.slice(2)).catch((error: Error) => {
  process.stderr.write(`${error.message}\n`)
  process.exitCode = 1
})
