/* databases - the kinds that `flyrpc databases add` offers, as client/command/database/kinds.c defines them. */
export const DATABASE_KINDS = {
  postgres: { title: 'PostgreSQL', variable: 'DATABASE_URL', login: 'postgresql://app', port: 5432, path: '/app', passwords: ['POSTGRES_PASSWORD'], versionVariable: 'PG_VERSION', client: 'psql' },
  mariadb: { title: 'MariaDB', variable: 'DATABASE_URL', login: 'mysql://app', port: 3306, path: '/app', passwords: ['MARIADB_PASSWORD', 'MARIADB_ROOT_PASSWORD'], versionVariable: 'MARIADB_VERSION', client: `sh -c 'mariadb -u app -p"$MARIADB_PASSWORD" app'` },
  redis: { title: 'Redis', variable: 'REDIS_URL', login: 'redis://default', port: 6379, path: '', passwords: ['REDIS_PASSWORD', 'REDISCLI_AUTH'], versionVariable: 'REDIS_VERSION', client: 'redis-cli' },
} as const

export type DatabaseKind = keyof typeof DATABASE_KINDS
export type DatabaseFacts = (typeof DATABASE_KINDS)[DatabaseKind]

/** From the image's own variable, such as "17.2-1.pgdg13" or "1:11.4.5+maria". Empty: the image states no version. */
export function serverVersion({ versionVariable }: DatabaseFacts, env: readonly { readonly name: string; readonly value: string | null }[]): string {
  return /^(?:\d+:)?(\d+(?:\.\d+)*)/.exec(env.find((one) => one.name === versionVariable)?.value ?? '')?.[1] ?? ''
}
