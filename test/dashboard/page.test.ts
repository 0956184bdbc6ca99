import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { eventually } from '../../src/kit/testkit/index.ts';
import { CHROMIUM, launchBrowser } from './browser.ts';
import { LETTERS, PageServer } from './page-server.ts';
import { type StateOptions, stateOf, withLongNames } from './states.ts';

const PANELS = ['Overview', 'Members', 'Kinds', 'Find an actor', 'Routes', 'Streams', 'Findings', 'Configuration'];
const WIDTHS = [360, 700, 970, 1024, 1280];

describe('the dashboard in Chromium', { skip: !CHROMIUM && 'Chromium is not installed: set PROTOGATE_CHROMIUM' }, () => {
  let options: StateOptions;
  let seconds = 0;
  const healthy = () => stateOf({ ...options, seconds: seconds++ });
  const server = new PageServer(healthy);
  let browser: Browser;
  let page: Page;
  /** Errors in the console, including violations of the content security policy. */
  let errors: string[] = [];

  before(async () => {
    await server.start();
    browser = await launchBrowser();
    page = await browser.newPage();
    page.on('pageerror', (error) => errors.push(String(error)));
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
  });
  after(async () => {
    await browser.close();
    await server.stop();
  });
  beforeEach(async () => {
    options = {};
    server.state = healthy;
    server.token = undefined;
    server.letters = LETTERS;
    server.unknownKind = '';
    await page.goto('about:blank');
    await page.setViewportSize({ width: 1280, height: 800 });
    errors = [];
  });

  for (const isBroken of [false, true]) {
    it(`shows all panels of a ${isBroken ? 'broken' : 'healthy'} system without errors, and without scrolling to the side at any width`, async () => {
      options = { isBroken, members: isBroken ? 100 : 3 };
      if (isBroken) server.state = () => withLongNames(healthy());
      await page.goto(server.url);
      for (const panel of PANELS) {
        await page.getByRole('link', { name: panel }).first().click();
        await page.getByRole('heading', { name: panel, level: 1 }).waitFor();
        for (const width of WIDTHS) {
          await page.setViewportSize({ width, height: 800 });
          assert.equal(await page.evaluate('document.documentElement.scrollWidth'), width, panel);
        }
      }
      assert.deepEqual(errors, []);
    });
  }

  it('shows the owner of a typed name, and the member on which the actor is active', async () => {
    await page.goto(server.url);
    await page.getByLabel('Name').fill('4711');
    const cluster = page.getByRole('region', { name: 'dotnet' });
    await cluster.locator('dd').first().waitFor();
    assert.deepEqual(await cluster.locator('dd').allTextContents(), ['10.0.1.6:8090', '10.0.1.7:8090']);
    assert.equal(await cluster.locator('text.label.owner').textContent(), '10.0.1.6');
    assert.equal(await cluster.locator('text.label.host').textContent(), '10.0.1.7');
  });

  it('looks for a name in all kinds, and asks the members only for a chosen kind', async () => {
    server.unknownKind = 'Stock';
    server.lookups.length = 0;
    await page.goto(`${server.url}#find`);
    await page.getByLabel('Name').fill('4711');
    const row = (kind: string) => page.getByRole('row', { name: kind });
    await row('Shipment').getByText('id Shipment/4711$5').waitFor();
    assert.equal(await row('Stock').count(), 0);
    assert.deepEqual(server.lookups.slice(0, 5).sort(), ['Invoice', 'Shipment', 'Stock', 'shop.Customer', 'shop.Order']);
    await page.getByLabel('Kind').selectOption('Stock');
    await row('Shipment').waitFor({ state: 'detached' });
    await row('Stock').getByText('cannot be asked without activating the actor').waitFor();
    assert.ok(server.lookups.includes('Stock?peek'));
  });

  it('explains an empty cluster in all panels, and why a search finds nothing', async () => {
    const detail = 'not a client of order: no other member in order; other clusters in Consul: orders (memberships[].cluster)';
    server.state = () => {
      const state = stateOf();
      const memberships = state.memberships.slice(0, 1).map((each) => ({ ...each, ready: false, joined: false, detail, members: [] }));
      return { ...state, memberships, kinds: [] };
    };
    for (const panel of ['overview', 'members', 'kinds', 'find']) {
      await page.goto(`${server.url}#${panel}`);
      await page.locator('main').getByText('other clusters in Consul: orders').first().waitFor();
    }
    await page.getByLabel('Name').fill('4711');
    await page.getByText('no member hosts a kind yet').waitFor();
  });

  it('shows kinds, programs and streams that are not available as red rows, and all outages in the overview', async () => {
    const state = stateOf();
    const { stream, durable } = state.streams![0]!;
    const outage = 'no member hosts the kind Bill';
    const dependencies = [
      { type: 'kind', name: 'Bill', membership: 'go', ready: false, detail: outage },
      { type: 'store', name: 'host', ready: false, detail: 'the store host cannot be used' },
      { type: 'program', name: 'Stock', membership: 'go', ready: false, detail: 'the last request found no subscriber' },
      { type: 'stream', name: `${stream}/${durable}`, ready: false, detail: 'no progress' },
    ] as const;
    const kinds = [...state.kinds, { kind: 'Bill', membership: 'go', members: [], offeredIn: [], methods: [], outage }];
    server.state = () => ({ ...state, kinds, readiness: { ...state.readiness, dependencies } });
    await page.goto(server.url);
    for (const { detail } of dependencies) await page.getByRole('region', { name: 'Problems' }).getByText(detail).waitFor();
    for (const [panel, texts] of [
      ['kinds', ['found no subscriber', outage]],
      ['streams', ['no progress']],
    ] as const) {
      await page.goto(`${server.url}#${panel}`);
      for (const text of texts) await page.locator('tr.down').getByText(text).waitFor();
      assert.equal(await page.locator('tr.down').count(), texts.length);
    }
  });

  it('lists the kinds with the most calls first, with their names in other clusters', async () => {
    await page.setViewportSize({ width: 1024, height: 768 });
    await page.goto(`${server.url}#kinds`);
    await page.getByRole('columnheader', { name: 'Kind' }).waitFor();
    assert.equal(await page.title(), 'Kinds · protogate');
    const kinds = page.getByRole('rowheader').getByRole('link');
    assert.deepEqual(await kinds.allTextContents(), ['shop.Order', 'Stock', 'shop.Customer', 'Shipment', 'Invoice']);
    await page.getByRole('row', { name: 'shop.Order' }).getByText('callable from go as Order').waitFor();
    await page.getByRole('searchbox').fill('customer');
    await kinds.filter({ hasText: 'Stock' }).waitFor({ state: 'detached' });
    assert.deepEqual(await kinds.allTextContents(), ['shop.Customer']);
  });

  it('folds long lists of kinds, draws small rings for many clusters, and names single members by their port', async () => {
    server.state = () => {
      const state = stateOf();
      const [first, ...others] = state.memberships;
      const kinds = Array.from({ length: 32 }, (_, index) => `Kind${index}`);
      const alone = { ...first!, members: [{ ...first!.members[1]!, kinds }] };
      const hosted = kinds.map((kind) => ({ ...state.kinds[0]!, kind }));
      return { ...state, memberships: [alone, ...others, ...(isLarge ? [{ ...alone, name: 'fourth' }] : [])], kinds: hosted };
    };
    let isLarge = false;
    await page.goto(server.url);
    await page.getByRole('region', { name: 'dotnet' }).getByText(':8090', { exact: true }).waitFor();
    isLarge = true;
    await page.getByRole('region', { name: 'fourth' }).waitFor();
    assert.equal(await page.locator('text.label').count(), 0);
    await page.getByRole('link', { name: 'Members' }).click();
    await page.getByText('32 kinds').first().waitFor();
  });

  it('shows no sources in the configuration if they are not known', async () => {
    server.state = () => {
      const state = stateOf();
      return { ...state, config: state.config.map((each) => ({ ...each, source: '' })) };
    };
    await page.goto(`${server.url}#configuration`);
    await page.getByRole('row', { name: 'limits.requestTimeout' }).waitFor();
    assert.equal(await page.getByRole('columnheader', { name: 'Source' }).count(), 0);
    assert.equal(await page.getByRole('checkbox').count(), 0);
  });

  it('labels of 100 members do not overlap', async () => {
    options = { members: 100, isBroken: true };
    await page.goto(server.url);
    await page.getByLabel('Name').fill('4711');
    await page.locator('text.label.owner').first().waitFor();
    const boxes = await page.locator('text.label').evaluateAll((labels) => labels.map((label) => label.getBoundingClientRect().toJSON()));
    assert.ok(boxes.length > 8);
    const overlap = boxes.filter((a, i) =>
      boxes.some((b, j) => i < j && a.left < b.right && b.left < a.right && a.top + 1 < b.bottom && b.top + 1 < a.bottom),
    );
    assert.deepEqual(overlap, []);
  });

  it('shows a warning as a warning, counts it in the menu as in the panel, and lists other findings separately', async () => {
    server.state = () => {
      const state = stateOf({ isBroken: true });
      const [, warning, fine] = state.findings!.checks;
      const note = { ...fine!, status: 'info' as const, title: 'only one member hosts Invoice' };
      return { ...stateOf(), findings: { ...state.findings!, checks: [note, warning!] } };
    };
    await page.goto(server.url);
    await page.getByRole('region', { name: 'Warnings' }).getByText('This container has a CPU limit').click();
    await page.getByRole('heading', { name: '1 problem' }).waitFor();
    await page.getByRole('heading', { name: 'only one member hosts Invoice' }).waitFor();
    assert.equal(await page.locator('nav b').textContent(), '1');
  });

  it('shows the cluster and the error codes of calls, and hides callers that have stopped', async () => {
    const row = (from: string, to: string, kind: string, count: number) => {
      const codes = { OK: count, ...(to === 'dotnet' && { BAD_REQUEST: 26 * count }) };
      return { from, to, kind, method: to && 'SayHello', codes, durations: [count] };
    };
    let calls = [row('http', '', 'unknown', 1)];
    server.state = () => ({ ...healthy(), calls });
    await page.goto(server.url);
    const flow = page.getByRole('region', { name: 'Who calls whom' });
    await flow.getByText('kotlin calls dotnet').waitFor({ state: 'attached' });
    assert.equal(await flow.getByText('HTTP').count(), 0);
    calls = [...calls, row('nats', 'dotnet', 'Hello', 1), row('nats', 'go', 'Hello', 3)];
    const top = (title: string) => page.locator('section', { has: page.getByRole('heading', { name: title }) }).getByRole('listitem');
    await top('Most calls').first().waitFor();
    assert.deepEqual(await top('Most calls').locator('small').allTextContents(), ['dotnet', 'go']);
    assert.match((await top('Most errors').textContent()) ?? '', /BAD_REQUEST 26/);
    await page.getByText('99 % of the calls within').waitFor();
    await flow.getByText('NATS calls go').waitFor({ state: 'attached' });
  });

  it('explains a finding with its section in docs/DOCTOR.md', async () => {
    options = { isBroken: true };
    await page.goto(`${server.url}#findings`);
    await page.getByText('About PG305').click();
    const text = await page.locator('.explanation').first().getByRole('listitem').textContent();
    assert.equal(text, 'a Go member: kill, see PG205');
  });

  it('strikes a lost member through, and says when it was last seen', async () => {
    options = { isBroken: true };
    await page.goto(`${server.url}#members`);
    const row = page.getByRole('row', { name: '10.0.1.6:8090' });
    await row.getByText('last seen 12 min ago').waitFor();
    assert.equal(await page.evaluate('getComputedStyle(document.querySelector("tr.lost code")).textDecorationLine'), 'line-through');
  });

  it('shows names of other machines as text', async () => {
    const name = '<img src=x onerror="document.title=1">\u2028';
    server.state = () => {
      const state = stateOf();
      const [first, ...others] = state.memberships;
      return { ...state, memberships: [{ ...first!, members: first!.members.map((member) => ({ ...member, address: name })) }, ...others] };
    };
    await page.goto(`${server.url}#members`);
    await page.getByText(name).first().waitFor();
    assert.equal(await page.locator('img[src=x]').count(), 0);
    assert.deepEqual(errors, []);
  });

  it('keeps the last state while the gateway does not respond, and then continues', async () => {
    await page.goto(server.url);
    await page.getByText('Who calls whom').waitFor();
    await server.stop();
    await page.getByText('The gateway does not respond.').waitFor();
    await page.getByText('Who calls whom').waitFor();
    await server.start();
    await page.getByText('The gateway does not respond.').waitFor({ state: 'detached' });
  });

  it('asks for a token if the gateway needs one, and sends it', async () => {
    server.token = 'secret';
    await page.goto(server.url);
    await page.getByLabel('Token').fill('wrong');
    await page.keyboard.press('Enter');
    await eventually(async () => (await page.getByLabel('Token').inputValue()) === '');
    await page.getByRole('alert').getByText('This token is not valid').waitFor();
    await page.getByLabel('Token').fill('secret');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Overview' }).waitFor();
    await page.reload();
    await page.getByRole('heading', { name: 'Overview' }).waitFor();
  });

  it('replays a dead letter with a corrected body', async () => {
    options = { isBroken: true };
    await page.goto(`${server.url}#streams`);
    await page.getByRole('row', { name: 'orders.4718.place' }).getByRole('button', { name: 'Show' }).click();
    await page.getByLabel('Body').fill('{"item":"pen"}');
    await page.getByRole('button', { name: 'Replay with this body' }).click();
    await page.getByRole('row', { name: 'orders.4718.place' }).waitFor({ state: 'detached' });
    assert.equal(server.corrections.at(-1), '{"item":"pen"}');
    await page.getByRole('row', { name: 'orders.4721.place' }).getByRole('button', { name: 'Replay' }).click();
    await page.getByRole('alert').getByText('ORDERS is not a stream of this gateway').waitFor();
  });

  it('deletes one dead letter only after a confirmation, and then moves the focus to the next one', async () => {
    options = { isBroken: true };
    await page.goto(`${server.url}#streams`);
    const row = (sequence: number) => page.getByRole('row', { name: `orders.47${sequence}.place` });
    const confirm = async (sequence: number, answer: string) => {
      await row(sequence).getByRole('button', { name: 'Delete' }).focus();
      await page.keyboard.press('Enter');
      await page.getByRole('dialog').getByRole('button', { name: answer }).click();
      // The page learns later that the dialog is closed, and would then drop a new one. `getByRole` does not find closed dialogs.
      await page.locator('dialog').waitFor({ state: 'detached' });
    };
    await confirm(17, 'Cancel');
    assert.equal(await row(17).count(), 1);
    for (const [deleted, next] of [
      [17, 18],
      [21, 18],
    ] as const) {
      await confirm(deleted, 'Delete');
      await row(deleted).waitFor({ state: 'detached' });
      await row(next).locator('button:focus').waitFor();
    }
    await confirm(18, 'Delete');
    await page.locator('h2:focus').waitFor();
  });

  it('deletes all dead letters only after a confirmation', async () => {
    options = { isBroken: true };
    await page.goto(`${server.url}#streams`);
    await page.getByText('orders.4717.place').waitFor();
    await page.getByRole('button', { name: 'Delete all …' }).click();
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.getByText('orders.4717.place').waitFor();
    await page.getByRole('button', { name: 'Delete all …' }).click();
    await page.getByRole('button', { name: 'Delete all', exact: true }).click();
    await page.getByText('No dead letters in ORDERS_DLQ').waitFor();
  });
});
