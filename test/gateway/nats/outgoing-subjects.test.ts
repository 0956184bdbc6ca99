import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { OutgoingSubjects } from '../../../src/gateway/nats/outgoing-subjects.ts';
import { SubjectPattern } from '../../../src/gateway/nats/subject-pattern.ts';

describe('the subjects that actors may publish to', () => {
  it('must match a pattern of nats.publish.allow', () => {
    const subjects = new OutgoingSubjects(['events.>', 'audit.*.entry'], 'grain');
    for (const subject of ['events.a', 'events.a.b', 'audit.x.entry']) assert.ok(subjects.allows(subject), subject);
    for (const subject of ['events', 'event.a', 'audit.entry', 'audit.x.y.entry', 'Events.a'])
      assert.ok(!subjects.allows(subject), subject);
  });

  it('include the subjects of programs only if a pattern begins with their first part', () => {
    const allows = (pattern: string, subject: string) =>
      new OutgoingSubjects([pattern], 'grain', [SubjectPattern.parse('actor.*.Get')]).allows(subject);
    assert.deepEqual([allows('>', 'actor.a.Get'), allows('>', 'actor.a'), allows('actor.>', 'actor.a.Get')], [false, true, true]);
  });

  it('include reserved subjects only if a pattern begins with the reserved part', () => {
    const reserved = [
      'grain.Order.7.Place',
      'grain.x',
      '$JS.API.STREAM.DELETE.ORDERS',
      '$SYS.REQ.SERVER.PING',
      '$KV.people.x',
      '_INBOX.abc',
      '$x',
    ];
    for (const pattern of ['>', '*.>', '*', '*.*', '*.*.*.*']) {
      const subjects = new OutgoingSubjects([pattern], 'grain');
      for (const subject of reserved) assert.ok(!subjects.allows(subject), `${pattern} ${subject}`);
    }
    assert.ok(new OutgoingSubjects(['>'], 'grain').allows('grains.x'));
    assert.ok(new OutgoingSubjects(['grain.Order.>'], 'grain').allows('grain.Order.7.Place'));
    assert.ok(!new OutgoingSubjects(['grain.Order.>'], 'grain').allows('grain.Payment.7.Place'));
    assert.ok(new OutgoingSubjects(['_INBOX.>'], 'grain').allows('_INBOX.abc'));
    assert.ok(!new OutgoingSubjects(['$KV.>'], 'grain').allows('$JS.API.INFO'));
    const deep = new OutgoingSubjects(['north.>', '*.grain.>'], 'north.grain');
    assert.ok(deep.allows('north.other') && !deep.allows('north.grain.x.y.z'));
  });
});
