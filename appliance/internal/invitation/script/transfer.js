// Brings a draft to the relay, in one envelope or in parts, and remembers how far the attempts have come.
/* global seal, utf8, toJSON, digestOf, deposit, readRange, countParts, sealPart, linkedData, PART_BYTES, LONGEST_LINK */
/* exported Transfer, messageLimit */
'use strict';

/**
 * @typedef {object} Limits
 * @property {number} uploadLimit of an envelope, in bytes
 * @property {number} room for the envelopes of one sender, in bytes; 0 if the recipient gets no parts
 * @property {number} lifetime of mail, in seconds
 *
 * @typedef {Recipient & Limits} Offer
 *
 * @typedef {object} Draft
 * @property {Content['body']} body
 * @property {File[]} files
 *
 * @typedef {object} Attempt
 * @property {AbortSignal} signal
 * @property {(fraction: number) => void} onProgress
 * @property {(isPaused: boolean) => void} onPause
 *
 * @typedef {object} Letter The envelope with the text. It has the files, or the links to their parts.
 * @property {string} digest of its content
 * @property {Bytes} envelope
 * @property {boolean} mayHaveArrived
 *
 * @typedef {object} Upload The parts of one file.
 * @property {() => number} age of the first part, in milliseconds
 * @property {string[]} links of the parts that the relay has confirmed
 * @property {Part} [unconfirmed]
 */

const MAX_PART_AGE_MS = 24 * 3600_000; // a wallet, or a relay to which mail is forwarded, also keeps a part only for a time

/** @type {Outcome} */
const TOO_LARGE = { result: 'refused', advice: 'It is too large, with its text and the names of its files. Shorten the text, or send some files in another message.' };
/** @type {Outcome} */
const TOO_LATE = { result: 'refused', advice: 'The upload has taken so long that its beginning may expire. Use a faster connection, or smaller files.' };

/**
 * Returns how many bytes of text and files fit into one envelope.
 * @param {Offer} offer
 */
function envelopeLimit({ uploadLimit, kid }) {
  // A file is encoded in base64 twice, and the headers have the address twice. "holdmail send" also stops at 16 MiB.
  return Math.min(uploadLimit * 9 / 16 - 2 * kid.length - 600, 16 << 20);
}

/** @param {Offer} offer */
function takesParts(offer) {
  const names = 2000; // a part has the name of its file twice
  return offer.room > 0 && PART_BYTES + names <= envelopeLimit(offer);
}

/**
 * Returns how many bytes of text and files one message can have.
 * @param {Offer} offer
 */
function messageLimit(offer) {
  return Math.max(envelopeLimit(offer), takesParts(offer) ? Math.min(0.55 * offer.room, 500e6) : 0);
}

/** @param {Draft} draft */
function sizeOf({ body: { content, name = '' }, files }) {
  return files.reduce((sum, file) => sum + file.size, utf8(content + name).length);
}

/** The attempts to send one message. The draft may change between them. After a receipt, the next message needs a new Transfer. */
class Transfer {
  #offer;
  /** @type {Letter | undefined} The recipient recognises a repeat only by its bytes. */
  #letter;
  /** @type {WeakMap<File, Upload>} */
  #uploads = new WeakMap();
  /** A draft of this size has been too large for one envelope. */
  #splitFrom = Infinity;
  /** Is true if a letter may have arrived that a later attempt cannot repeat. */
  mayComeTwice = false;

  /** @param {Offer} offer */
  constructor(offer) {
    this.#offer = offer;
  }

  /** Is true if the last letter may have arrived. */
  get mayHaveArrived() {
    return this.#letter?.mayHaveArrived ?? false;
  }

  /**
   * Reports whether parts of the draft have been posted.
   * @param {Draft} draft
   */
  hasParts({ files }) {
    return files.some((file) => this.#uploads.has(file));
  }

  /**
   * Reports whether the draft's parts are too old for a letter, which must leave the recipient time to fetch them.
   * @param {Draft} draft
   */
  isStale(draft) {
    return this.#ageOf(draft) > Math.min(this.#offer.lifetime * 1000 / 2, MAX_PART_AGE_MS);
  }

  /**
   * Makes one attempt. The result is about the whole message. It throws an UnreadableFile if a file cannot be read.
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async send(draft, attempt) {
    const size = sizeOf(draft);
    const canSplit = takesParts(this.#offer) && draft.files.reduce((sum, file) => sum + countParts(file), 0) > 1;
    if (size > envelopeLimit(this.#offer) || (canSplit && size >= this.#splitFrom)) return this.#sendInParts(draft, attempt);

    const outcome = await this.#sendWhole(draft, attempt);
    if (!canSplit || !(outcome.isOverProxyLimit || outcome === TOO_LARGE)) return outcome;
    this.#splitFrom = size;
    if (outcome.isOverProxyLimit && this.mayHaveArrived) this.mayComeTwice = true;
    return this.#sendInParts(draft, attempt);
  }

  /**
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async #sendWhole(draft, { onProgress, signal }) {
    const letter = await this.#letterFor(await contentOf(draft, () => undefined));
    if (letter.envelope.length > this.#offer.uploadLimit) return TOO_LARGE;
    return this.#postLetter(letter, (envelope) => deposit(envelope, onProgress, signal));
  }

  /**
   * Sends the letter last, so that an unfinished upload is no message.
   * @param {Draft} draft
   * @param {Attempt} attempt
   * @returns {Promise<Outcome>}
   */
  async #sendInParts(draft, attempt) {
    const longest = await seal(await contentOf(draft, (file) => Array(countParts(file)).fill(LONGEST_LINK)), this.#offer);
    if (longest.length > this.#offer.uploadLimit) return TOO_LARGE;

    const content = () => contentOf(draft, (file) => this.#uploads.get(file)?.links ?? []);
    if (this.isStale(draft)) {
      this.mayComeTwice ||= this.mayHaveArrived;
      this.#uploads = new WeakMap();
    }
    if (this.#letter && this.#letter.digest !== await digestOf(toJSON(await content()))) this.#dropLetter();

    const failure = await this.#sendParts(draft, attempt);
    if (failure) return { result: 'refused', advice: failure.advice };

    const letter = await this.#letterFor(await content());
    const outcome = await this.#postLetter(letter, (envelope) => this.#postPatiently(envelope, draft, attempt, () => 1));
    const mayHaveExpired = this.#ageOf(draft) >= this.#offer.lifetime * 1000;
    return outcome.result === 'stored' && mayHaveExpired ? { result: 'unknown', advice: 'The confirmation came so late that its files may have expired.' } : outcome;
  }

  /**
   * Seals and posts the parts that the relay has not confirmed, one at a time. It returns the first failure.
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async #sendParts(draft, attempt) {
    const total = draft.files.reduce((sum, file) => sum + file.size, 0);
    const confirmedBytes = () => draft.files.reduce((sum, file) => sum + Math.min(file.size, PART_BYTES * (this.#uploads.get(file)?.links.length ?? 0)), 0);
    for (const file of draft.files) {
      const upload = this.#uploads.get(file) ?? { age: startClock(), links: [] };
      while (upload.links.length < countParts(file)) {
        const part = upload.unconfirmed ??= await sealPart(file, upload.links.length, this.#offer);
        this.#uploads.set(file, upload);
        const outcome = await this.#postPatiently(part.envelope, draft, attempt, (fraction) => (confirmedBytes() + fraction * part.bytes) / total);
        if (outcome.result !== 'stored') return outcome;
        upload.links.push(part.link);
        upload.unconfirmed = undefined;
      }
    }
    return undefined;
  }

  /**
   * Posts an envelope of a draft in parts, and again after each pause that the relay's rate limit asks for.
   * @param {Bytes} envelope
   * @param {Draft} draft
   * @param {Attempt} attempt
   * @param {(fraction: number) => number} overall turns the progress of the envelope into the progress of the draft
   */
  async #postPatiently(envelope, draft, { onProgress, onPause, signal }, overall) {
    onProgress(overall(0));
    while (!this.isStale(draft)) {
      const outcome = await deposit(envelope, (fraction) => onProgress(overall(fraction)), signal);
      if (!outcome.pauseMS) return outcome;
      onPause(true);
      await pause(outcome.pauseMS, signal);
      onPause(false);
    }
    return TOO_LATE;
  }

  /**
   * Returns the last letter if it has this content, and otherwise a new one.
   * @param {Content} content
   * @returns {Promise<Letter>}
   */
  async #letterFor(content) {
    const digest = await digestOf(toJSON(content));
    return this.#letter?.digest === digest ? this.#letter : { digest, envelope: await seal(content, this.#offer), mayHaveArrived: false };
  }

  /**
   * @param {Letter} letter
   * @param {(envelope: Bytes) => Promise<Outcome>} post
   */
  async #postLetter(letter, post) {
    if (letter !== this.#letter) this.#dropLetter();
    this.#letter = letter;
    const outcome = await post(letter.envelope);
    letter.mayHaveArrived ||= outcome.result !== 'refused';
    return outcome;
  }

  /** Forgets the last letter. If it may have arrived, its parts go with it, because a part belongs to one letter. */
  #dropLetter() {
    if (this.mayHaveArrived) this.#uploads = new WeakMap();
    this.#letter = undefined;
  }

  /** @param {Draft} draft */
  #ageOf({ files }) {
    return Math.max(0, ...files.map((file) => this.#uploads.get(file)?.age() ?? 0));
  }
}

/**
 * Returns the content of a letter. A file is inline if it is empty, or if linksOf returns nothing for it.
 * @param {Draft} draft
 * @param {(file: File) => string[] | undefined} linksOf
 * @returns {Promise<Content>}
 */
async function contentOf({ body, files }, linksOf) {
  const attachments = await Promise.all(files.map(async (file, i) => {
    const links = file.size > 0 && linksOf(file);
    const data = links ? await linkedData(links) : { base64: await readRange(file, 0, file.size) };
    return { id: String(i + 1), filename: file.name, media_type: file.type || 'application/octet-stream', data };
  }));
  return { body, attachments };
}

/** Returns a function that returns the milliseconds since now. One clock may stand while the device sleeps, and the other can be set back. */
function startClock() {
  const [date, ticks] = [Date.now(), performance.now()];
  return () => Math.max(Date.now() - date, performance.now() - ticks);
}

/**
 * Waits, unless the signal ends that.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
function pause(ms, signal) {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
    signal.addEventListener('abort', () => resolve());
  });
}
