import { defineRecordRoutes } from '../framework/routes.ts'

export const validationRoutes = defineRecordRoutes('validations', 'validation')
