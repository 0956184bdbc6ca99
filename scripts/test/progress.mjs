import { relative } from 'node:path';
import { root } from '../tools.mjs';

const nameOf = (file) => relative(root, file);
const clock = (seconds) => `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, '0')}`;
const commandOf = (file) => `${process.env.TEST_SEED ? `TEST_SEED=${process.env.TEST_SEED} ` : ''}npm test -- ${nameOf(file)}`;
const withError = ({ file, excerpt }) => `- ${commandOf(file)}\n${excerpt.replace(/^/gm, '    ')}`;

/** Prints a line for each test file, and the report of each file that failed. On a terminal, the last line shows what runs. */
export class Progress {
  #started = performance.now();
  #total;
  #ended = 0;
  #running = new Set();
  #onTerminal = process.stdout.isTTY;
  #timer;

  /** `total`: number of files. */
  constructor(total) {
    this.#total = total;
    if (this.#onTerminal) this.#timer = setInterval(() => this.#draw(), 1000).unref();
  }

  started(file) {
    this.#running.add(file);
  }

  ended({ file, passed, failed, skipped, seconds, cpuSeconds, report }) {
    this.#running.delete(file);
    this.#ended++;
    const counts = [`${passed} passed`, failed > 0 && `${failed} failed`, skipped.length > 0 && `${skipped.length} skipped`].filter(
      Boolean,
    );
    const times = `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of processor time`;
    this.#print(`${failed > 0 ? '✖' : '✔'} ${nameOf(file)}: ${counts.join(', ')} (${times})`);
    if (failed > 0) this.#print(report);
  }

  /** The last line has the form that CI looks for. */
  summary(results) {
    clearInterval(this.#timer);
    const sum = (count) => results.reduce((total, result) => total + count(result), 0);
    const skipped = results.flatMap((result) => result.skipped.map(({ name, reason }) => `- ${nameOf(result.file)}: ${name}: ${reason}`));
    if (skipped.length > 0) this.#print(`\nskipped:\n${skipped.join('\n')}`);
    const later = results
      .filter(({ passedLater }) => passedLater)
      .map(({ file, excuse }) => `- ${nameOf(file)}: ${excuse ?? 'this fails the run. Repair the cause of the first failure'}`);
    if (later.length > 0) this.#print(`\npassed only at the second attempt:\n${later.join('\n')}`);
    const failed = results.filter((result) => result.failed > 0);
    // The errors are repeated, because a CI server may show only the end of the output.
    if (failed.length > 0) this.#print(`\nfailed:\n${failed.map(withError).join('\n')}`);
    this.#print(`\n${results.length} files in ${clock(this.#seconds())}, ${clock(sum((result) => result.cpuSeconds))} of processor time`);
    this.#print(`${sum((result) => result.passed)} passed, ${sum((result) => result.failed)} failed, ${skipped.length} skipped`);
  }

  #seconds() {
    return (performance.now() - this.#started) / 1000;
  }

  #print(text) {
    process.stdout.write(`${this.#onTerminal ? '\r\x1b[K' : ''}${text}\n`);
  }

  #draw() {
    const left = this.#ended === 0 ? '' : `, about ${clock((this.#seconds() / this.#ended) * Math.max(0, this.#total - this.#ended))} left`;
    const running = [...this.#running].map((file) => nameOf(file).replace(/^test\/|\.test\.ts$/g, '')).join(', ');
    const line = `${this.#ended} of ${this.#total} files${left}. Running: ${running}`;
    process.stdout.write(`\r\x1b[K${line.slice(0, (process.stdout.columns || 80) - 1)}`);
  }
}
