/** An error whose message is printed without a stack trace, followed by exit status 1. */
export class SetupError extends Error {}
