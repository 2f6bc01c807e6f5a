// Brings a draft to the relay, in one envelope or in parts, and remembers how far the attempts have come.
/* global seal, utf8, toJSON, digestOf, depositPatiently, startClock, readRange, countParts, sealPart, linkedData, PART_BYTES, LONGEST_LINK */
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
 * @typedef {object} Letter The envelope with the text. It has the files, or the links to their parts.
 * @property {Draft} draft
 * @property {string} digest of its content
 * @property {Bytes} envelope
 * @property {boolean} mayHaveArrived
 *
 * @typedef {object} Upload The parts of one file.
 * @property {() => number} age of the first part, in milliseconds
 * @property {string[]} links of the parts that the relay has confirmed
 * @property {Part} [unconfirmed]
 */

const PART_CAPACITY = PART_BYTES + 2000; // a part has the name of its file twice
const MAX_PART_AGE_MS = 24 * 3600_000; // a wallet, or a relay to which mail is forwarded, also keeps a part only for a time

/** @type {Outcome} */
const TOO_LARGE = { result: 'refused', advice: 'It is too large, with its text and the names of its files. Shorten the text, or send some files in another message.' };

/**
 * Returns how many bytes of text and files fit into an envelope of a size.
 * @param {number} bytes
 * @param {Recipient} recipient
 */
function capacityOf(bytes, { kid }) {
  return bytes * 9 / 16 - 2 * kid.length - 600; // a file is encoded in base64 twice, and the headers have the address twice
}

/**
 * Returns how many bytes of text and files fit into one envelope.
 * @param {Offer} offer
 */
function envelopeLimit(offer) {
  return Math.min(capacityOf(offer.uploadLimit, offer), 16 << 20); // the wallet has the same rule
}

/** @param {Offer} offer */
function takesParts(offer) {
  return offer.room > 0 && PART_CAPACITY <= envelopeLimit(offer);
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
  return utf8(content + name).length + bytesOf(files);
}

/** @param {File[]} files */
function bytesOf(files) {
  return files.reduce((sum, file) => sum + file.size, 0);
}

/**
 * @param {Draft} a
 * @param {Draft} b
 */
function isSameDraft(a, b) {
  return JSON.stringify(a.body) === JSON.stringify(b.body) && a.files.length === b.files.length && a.files.every((file, i) => file === b.files[i]);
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
  /** Is true if any letter may have arrived, also one of a draft that has changed since. */
  anyMayHaveArrived = false;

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
   * Returns the fraction of the draft that the next attempt would not send again.
   * @param {Draft} draft
   */
  progressOf(draft) {
    const isOfOtherLetter = this.#letter?.mayHaveArrived && !isSameDraft(this.#letter.draft, draft);
    if (!this.hasParts(draft) || !this.#goesInParts(draft) || this.isStale(draft) || isOfOtherLetter) return 0;
    return this.#confirmedBytes(draft) / bytesOf(draft.files);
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
    if (this.#goesInParts(draft)) return this.#sendInParts(draft, attempt);

    const outcome = await this.#sendWhole(draft, attempt);
    if (!this.#canSplit(draft) || !(outcome.isOverProxyLimit || outcome === TOO_LARGE)) return outcome;
    this.#splitFrom = sizeOf(draft);
    if (outcome.isOverProxyLimit && this.mayHaveArrived) this.mayComeTwice = true;
    return this.#sendInParts(draft, attempt);
  }

  /** @param {Draft} draft */
  #canSplit({ files }) {
    return takesParts(this.#offer) && files.reduce((sum, file) => sum + countParts(file), 0) > 1;
  }

  /** @param {Draft} draft */
  #goesInParts(draft) {
    const size = sizeOf(draft);
    const wasTooLarge = this.#canSplit(draft) && size >= this.#splitFrom;
    return wasTooLarge || size > envelopeLimit(this.#offer);
  }

  /**
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async #sendWhole(draft, attempt) {
    const letter = await this.#letterFor(draft, await contentOf(draft, () => undefined));
    if (letter.envelope.length > this.#offer.uploadLimit) return TOO_LARGE;
    return this.#postLetter(letter, attempt, () => false);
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

    const letter = await this.#letterFor(draft, await content());
    const outcome = await this.#postLetter(letter, { ...attempt, onProgress: () => attempt.onProgress(1) }, () => this.isStale(draft));
    const mayHaveExpired = this.#ageOf(draft) >= this.#offer.lifetime * 1000;
    return outcome.result === 'stored' && mayHaveExpired ? { result: 'unknown', advice: 'The confirmation came so late that its files may have expired.' } : outcome;
  }

  /**
   * Seals and posts the parts that the relay has not confirmed, one at a time. It returns the first failure.
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async #sendParts(draft, attempt) {
    for (const file of draft.files) {
      const upload = this.#uploads.get(file) ?? { age: startClock(), links: [] };
      while (upload.links.length < countParts(file)) {
        const part = upload.unconfirmed ??= await sealPart(file, upload.links.length, this.#offer);
        this.#uploads.set(file, upload);
        const onProgress = (/** @type {number} */ fraction) => attempt.onProgress((this.#confirmedBytes(draft) + fraction * part.bytes) / bytesOf(draft.files));
        const outcome = await this.#post(part.envelope, { ...attempt, onProgress }, () => this.isStale(draft));
        if (outcome.result !== 'stored') return outcome;
        upload.links.push(part.link);
        upload.unconfirmed = undefined;
      }
    }
    return undefined;
  }

  /**
   * @param {Bytes} envelope
   * @param {Attempt} attempt
   * @param {() => boolean} isTooLate
   */
  #post(envelope, attempt, isTooLate) {
    return depositPatiently(envelope, attempt, { isLarge: capacityOf(envelope.length, this.#offer) > PART_CAPACITY, isTooLate });
  }

  /**
   * Returns the last letter if it has this content, and otherwise a new one.
   * @param {Draft} draft
   * @param {Content} content
   * @returns {Promise<Letter>}
   */
  async #letterFor(draft, content) {
    const digest = await digestOf(toJSON(content));
    return this.#letter?.digest === digest ? this.#letter : { draft, digest, envelope: await seal(content, this.#offer), mayHaveArrived: false };
  }

  /**
   * @param {Letter} letter
   * @param {Attempt} attempt
   * @param {() => boolean} isTooLate
   */
  async #postLetter(letter, attempt, isTooLate) {
    if (letter !== this.#letter) this.#dropLetter();
    this.#letter = letter;
    const outcome = await this.#post(letter.envelope, attempt, isTooLate);
    letter.mayHaveArrived ||= outcome.result !== 'refused';
    this.anyMayHaveArrived ||= letter.mayHaveArrived;
    return outcome;
  }

  /** Forgets the last letter. If it may have arrived, its parts go with it, because a part belongs to one letter. */
  #dropLetter() {
    if (this.mayHaveArrived) this.#uploads = new WeakMap();
    this.#letter = undefined;
  }

  /** @param {Draft} draft */
  #confirmedBytes({ files }) {
    return files.reduce((sum, file) => sum + Math.min(file.size, PART_BYTES * (this.#uploads.get(file)?.links.length ?? 0)), 0);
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
