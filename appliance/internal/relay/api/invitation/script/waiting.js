// Finds out what an attempt waits for.
/* global startClock, isRequestOpen */
/* exported Waiting */
'use strict';

const STALL_MS = 8000;

/** Reports the obstacle of an attempt, and otherwise the cause of any long time without progress. The caller must close it. */
class Waiting {
  #report;
  #obstacle = '';
  #fraction = 0;
  #stalled = startClock();
  #timer = setInterval(() => this.#update(), 500);

  /** @param {(cause: string) => void} report gets '' while the attempt moves on */
  constructor(report) {
    this.#report = report;
    this.#update();
  }

  /** @param {string} obstacle or '' */
  setObstacle(obstacle) {
    this.#obstacle = obstacle;
    this.#update();
  }

  /** @param {number} fraction */
  setProgress(fraction) {
    if (fraction !== this.#fraction) this.#stalled = startClock();
    this.#fraction = fraction;
  }

  close() {
    clearInterval(this.#timer);
  }

  #update() {
    const cause = isRequestOpen() ? 'Waiting for the server to answer. The connection may be slow.' : 'Waiting for this device to read and encrypt the files.';
    this.#report(this.#obstacle || (this.#stalled() >= STALL_MS ? cause : ''));
  }
}
