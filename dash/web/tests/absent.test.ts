import { expect, test } from 'vitest'
import { absentOf, absentText, emptyText } from '../src/lib/absent'

test('names each node once, and a slice only if its node is unknown', () => {
  const jobs = { unreachable: ['0a1b2c', 'ffffff'], absent: [{ slice: '0a1b2c', node: 'beta' }, { slice: 'ffffff', node: '' }] }
  expect(absentOf(jobs, { unreachable: ['beta', 'alpha'] }, null)).toEqual(['alpha', 'beta', 'the node of slice ffffff'])
})

test('calls a list empty only if every node has answered', () => {
  expect(emptyText([], 'No jobs.')).toBe('No jobs.')
  expect(emptyText(['beta'], 'No jobs.')).not.toContain('No jobs')
  expect(absentText(['alpha', 'beta'], 'jobs')).toBe('This list may lack jobs, because alpha and beta do not answer.')
})
