export * from '../../store/ingest/member-login.ts'
