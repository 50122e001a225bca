import { type AofCut, cutAof, repairAof } from '../../store/aof/repair.ts'

/**
 * `netq-aof-repair <directory> [<cut>]`: applies a cut, given as JSON, to an append-only file. Without one it
 * removes the zero-filled holes and prints the number of bytes removed. cts-auth runs it as Redis' user.
 */
async function main([directory = '', cut]: readonly string[]): Promise<void> {
  if (cut === undefined) process.stdout.write(`${await repairAof(directory)}\n`)
  else await cutAof(directory, JSON.parse(cut) as AofCut)
}

main(process.argv.slice(2)).catch((error: Error) => {
  process.stderr.write(`${error.message}\n`)
  process.exitCode = 1
})
