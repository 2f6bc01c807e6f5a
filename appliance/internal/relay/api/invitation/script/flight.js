// Keeps more than one part under way, so that the line stays busy while the relay stores a part and answers.
/* global startClock */
/* exported Flight */
'use strict';

/**
 * @typedef {object} Post
 * @property {number} movedBytes of the file
 * @property {string} obstacle what the post waits for, or ''
 * @property {Promise<void>} [taken] resolves once the outcomes of this post and of all earlier ones are taken
 */

const SLOW_POST_MS = 10_000; // on such a line, each of two posts could fall below the least speed that a relay asks for

/**
 * The posts of parts in one attempt, whose outcomes it takes in their order. The first post goes alone. So do those after a
 * slow one, and all after an obstacle. A failure stops the later posts.
 */
class Flight {
  static maxPosts = 2; // only tests change it

  #attempt;
  #stopper = new AbortController();
  /** @type {Post[]} */
  #posts = [];
  #allowed = 1;
  #hasMetObstacle = false;
  /** @type {Outcome | undefined} The first outcome that is no confirmation. */
  failure;

  /** @param {Attempt} attempt whose onProgress gets the bytes of files that have moved, and are not confirmed */
  constructor(attempt) {
    this.#attempt = attempt;
    attempt.signal.addEventListener('abort', () => this.#stopper.abort(), { signal: this.#stopper.signal });
    if (attempt.signal.aborted) this.#stopper.abort();
  }

  get isIdle() {
    return this.#posts.length === 0;
  }

  /** Waits until another post may begin, or one has failed. */
  async awaitRoom() {
    while (this.#posts.length >= this.#allowed) await this.#posts[0]?.taken;
  }

  /**
   * Begins a post.
   * @param {number} bytes of the file
   * @param {(attempt: Attempt, turn?: Promise<void>) => Promise<Outcome>} send makes only one try before its turn
   * @param {(outcome: Outcome) => void} confirm runs if this part and all earlier ones are stored
   */
  begin(bytes, send, confirm) {
    const turn = this.#posts.at(-1)?.taken;
    /** @type {Post} */
    const post = { movedBytes: 0, obstacle: '' };
    this.#posts.push(post);
    const onProgress = (/** @type {number} */ fraction) => {
      post.movedBytes = fraction * bytes;
      this.#report();
    };
    const onWait = (/** @type {string} */ obstacle) => {
      post.obstacle = obstacle;
      if (obstacle) this.#goAlone();
      this.#report();
    };
    post.taken = this.#take(send({ signal: this.#stopper.signal, onProgress, onWait }, turn), turn, confirm);
  }

  /** Waits for all posts. */
  async end() {
    await this.#posts.at(-1)?.taken;
    this.#stopper.abort();
  }

  /**
   * @param {Promise<Outcome>} sending
   * @param {Promise<void> | undefined} turn
   * @param {(outcome: Outcome) => void} confirm
   */
  async #take(sending, turn, confirm) {
    const took = startClock();
    const outcome = await sending;
    if (outcome.result !== 'stored') this.#goAlone();
    await turn;
    this.#posts.shift();
    if (this.failure) return;
    if (outcome.result !== 'stored') {
      this.failure = outcome;
      this.#stopper.abort();
      return;
    }
    confirm(outcome);
    this.#allowed = this.#hasMetObstacle || took() >= SLOW_POST_MS ? 1 : Flight.maxPosts;
    this.#report();
  }

  #goAlone() {
    this.#hasMetObstacle = true;
    this.#allowed = 1;
  }

  #report() {
    this.#attempt.onProgress(this.#posts.reduce((sum, { movedBytes }) => sum + movedBytes, 0));
    this.#attempt.onWait(this.#posts[0]?.obstacle ?? '');
  }
}
