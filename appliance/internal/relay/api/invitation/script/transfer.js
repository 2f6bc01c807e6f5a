// Brings a draft to the relay, in one envelope or in parts, and remembers how far the attempts have come.
/* global seal, newSealing, utf8, toJSON, digestOf, depositPatiently, currentOffer, Compressor, Flight, startClock, readRange, countParts, Parts, linkedData, PART_BYTES, LONGEST_LINK */
/* exported Transfer, messageLimit */
'use strict';

/**
 * @typedef {object} Limits
 * @property {number} uploadLimit of an envelope, in bytes
 * @property {number} room for the envelopes of one sender, in bytes; 0 if the recipient gets no parts
 * @property {number} lifetime of mail, in seconds
 * @property {boolean} rawParts the recipient's reader takes them
 * @property {string[]} encodings of a posted body
 *
 * @typedef {Recipient & Limits} Offer
 *
 * @typedef {object} Draft
 * @property {Content['body']} body
 * @property {File[]} files
 *
 * @typedef {object} Letter The envelope with the text. It has the files, or the links to their parts.
 * @property {Draft} draft
 * @property {string} id of its message
 * @property {string} digest of its content
 * @property {Bytes} envelope
 * @property {boolean} mayHaveArrived
 *
 * @typedef {object} Upload How far the parts of one file have come.
 * @property {() => number} age of the first part, in milliseconds
 * @property {number} confirmed the number of parts that the relay has confirmed
 * @property {Part[]} unconfirmed the sealed parts that follow those. A file that is held open gives each piece only once.
 */

const PART_CAPACITY = PART_BYTES + 2000; // a part has the name of its file twice
const MAX_PART_AGE_MS = 24 * 3600_000; // a wallet, or a relay to which mail is forwarded, also keeps a part only for a time

/** @type {Outcome} */
const TOO_LARGE = { result: 'refused', advice: 'It is too large, with its text and the names of its files. Shorten the text, or send some files in another message.' };
const LOST_TWICE = 'The server has lost a part of the upload twice. Try again, and if that fails, tell the person who gave you the link.';
const STOPPED_UPLOAD = 'The mailbox is full, because an unfinished upload from this page takes room there until its owner fetches. Ask the person to read their mail, even if nothing new shows, and then try again.';

/** The bytes of this page's confirmed parts that no sent message names. They take room also after their draft is gone. */
let unfinishedBytes = 0;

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
  const share = offer.rawParts ? 0.73 : 0.55; // of the room, which counts envelopes
  return Math.max(envelopeLimit(offer), takesParts(offer) ? Math.min(share * offer.room, 500e6) : 0);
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
  #compressor;
  /** @type {Letter | undefined} The recipient recognises a repeat only by its bytes. */
  #letter;
  /** @type {WeakMap<File, Parts>} */
  #parts = new WeakMap();
  /** @type {WeakMap<File, Upload>} */
  #uploads = new WeakMap();
  /** @type {string[]} The newest receipts. Each stands only for those that its post has shown. A relay of release 12 gives none. */
  #receipts = [];
  /** A draft of this size has been too large for one envelope. */
  #splitFrom = Infinity;
  /** @type {{draft: Draft, id: string, digest: string} | undefined} The envelope of a draft that was split although it may have arrived. */
  #whole;
  /** Is true if any letter may have arrived, also one of a draft that has changed since. */
  anyMayHaveArrived = false;

  /** @param {Offer} offer whose rawParts an attempt may update */
  constructor(offer) {
    this.#offer = offer;
    this.#compressor = new Compressor(offer);
  }

  /** Is true if the last letter may have arrived. */
  get mayHaveArrived() {
    return this.#letter?.mayHaveArrived ?? false;
  }

  /**
   * Returns the fraction of the draft that the next attempt would not send again.
   * @param {Draft} draft
   */
  progressOf(draft) {
    const isOfOtherLetter = this.#letter?.mayHaveArrived && !isSameDraft(this.#letter.draft, draft);
    const hasParts = draft.files.some((file) => this.#uploads.has(file));
    if (!hasParts || !this.#goesInParts(draft) || this.isStale(draft) || isOfOtherLetter) return 0;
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
    const outcome = this.#goesInParts(draft) ? await this.#sendInParts(draft, attempt) : await this.#sendWholeOrSplit(draft, attempt);
    if (outcome.result === 'stored' && this.#goesInParts(draft)) unfinishedBytes -= this.#confirmedBytes(draft);
    return outcome.isMailboxFull ? { ...outcome, advice: this.#adviceForRoom(draft, outcome.advice) } : outcome;
  }

  /**
   * @param {Draft} draft
   * @param {string} advice for any full mailbox
   */
  #adviceForRoom(draft, advice) {
    const isInParts = this.#goesInParts(draft);
    if (unfinishedBytes > (isInParts ? this.#confirmedBytes(draft) : 0)) return STOPPED_UPLOAD;
    return isInParts ? `${advice} If there was a stopped upload, it takes room until then.` : advice; // an earlier page may have left it
  }

  /**
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async #sendWholeOrSplit(draft, attempt) {
    const letter = await this.#letterFor(draft, await contentOf(draft, () => undefined));
    const outcome = letter.envelope.length > this.#offer.uploadLimit ? TOO_LARGE : await this.#postLetter(letter, attempt, { isTooLate: () => false, receipts: [] });
    if (!this.#canSplit(draft) || !(outcome.isOverProxyLimit || outcome === TOO_LARGE)) return outcome;
    this.#splitFrom = sizeOf(draft);
    if (letter.mayHaveArrived) this.#whole = { draft, id: letter.id, digest: await digestOf(letter.envelope) };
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
   * Posts all parts again, once, if the relay may have lost some.
   * @param {Draft} draft
   * @param {Attempt} attempt
   * @returns {Promise<Outcome>}
   */
  async #sendInParts(draft, attempt) {
    const longest = await seal(await contentOf(draft, (file) => Array(countParts(file)).fill(LONGEST_LINK)), this.#offer, this.#marksOf(draft));
    if (longest.length > this.#offer.uploadLimit) return TOO_LARGE;

    if (this.isStale(draft)) this.#beginAgain();
    if (this.#letter && this.#letter.digest !== await digestOf(toJSON(await this.#linkedContent(draft)))) this.#dropLetter();
    if (!this.mayHaveArrived) await this.#renewOffer(attempt.signal); // otherwise the parts must keep their bytes
    if (sizeOf(draft) > messageLimit(this.#offer)) return TOO_LARGE;
    for (let round = 1; ; round++) {
      const outcome = await this.#sendPartsAndLetter(draft, attempt);
      if (!outcome.hasLostParts || this.#receipts.length === 0) return outcome;
      this.#beginAgain();
      unfinishedBytes = 0;
      if (round === 2) return { ...outcome, advice: LOST_TWICE };
    }
  }

  /**
   * Asks which form of parts the recipient takes now, because the page may have been open for days.
   * @param {AbortSignal} signal
   */
  async #renewOffer(signal) {
    const { rawParts } = await currentOffer(signal) ?? this.#offer;
    if (this.#offer.rawParts && !rawParts) this.#dropParts();
    this.#offer.rawParts = rawParts;
  }

  /**
   * Sends the letter last, so that an unfinished upload is no message.
   * @param {Draft} draft
   * @param {Attempt} attempt
   * @returns {Promise<Outcome>}
   */
  async #sendPartsAndLetter(draft, attempt) {
    const failure = await this.#sendParts(draft, attempt);
    if (failure) return { ...failure, result: 'refused' };

    const letter = await this.#letterFor(draft, await this.#linkedContent(draft), this.#marksOf(draft));
    const outcome = await this.#postLetter(letter, { ...attempt, onProgress: () => attempt.onProgress(1) }, this.#guardsOf(draft));
    const mayHaveExpired = this.#ageOf(draft) >= this.#offer.lifetime * 1000;
    return outcome.result === 'stored' && mayHaveExpired ? { result: 'unknown', advice: 'The confirmation came so late that its files may have expired.' } : outcome;
  }

  /**
   * Posts the parts that the relay has not confirmed, and prepares the next one meanwhile. It returns the first failure.
   * @param {Draft} draft
   * @param {Attempt} attempt
   */
  async #sendParts(draft, attempt) {
    const flight = new Flight({ ...attempt, onProgress: (bytes) => attempt.onProgress((this.#confirmedBytes(draft) + bytes) / bytesOf(draft.files)) });
    try {
      for await (const { part, upload } of this.#unconfirmedParts(draft)) {
        await this.#compressor.compress(part, () => flight.isIdle);
        await flight.awaitRoom();
        if (flight.failure) break;
        const guards = this.#guardsOf(draft);
        flight.begin(part.bytes, (own, turn) => this.#post(part, own, { ...guards, turn }), ({ receipt }) => this.#confirm(upload, receipt));
      }
    } finally {
      await flight.end();
    }
    return flight.failure;
  }

  /**
   * Yields the parts that the relay has not confirmed, and seals each only when it is asked for.
   * @param {Draft} draft
   */
  async *#unconfirmedParts({ files }) {
    for (const file of files) {
      const parts = this.#parts.get(file) ?? new Parts(file, this.#offer);
      this.#parts.set(file, parts);
      const upload = this.#uploads.get(file) ?? { age: startClock(), confirmed: 0, unconfirmed: [] };
      for (let index = upload.confirmed; index < countParts(file); index++) {
        let part = upload.unconfirmed[index - upload.confirmed];
        if (!part) {
          part = await parts.seal(index);
          upload.unconfirmed.push(part);
          this.#uploads.set(file, upload);
        }
        yield { part, upload };
      }
    }
  }

  /**
   * Counts the first unconfirmed part of an upload as confirmed.
   * @param {Upload} upload
   * @param {string | undefined} receipt
   */
  #confirm(upload, receipt) {
    if (receipt) this.#receipts = [...this.#receipts, receipt].slice(-Flight.maxPosts);
    unfinishedBytes += upload.unconfirmed.shift()?.bytes ?? 0;
    upload.confirmed++;
  }

  /** @param {Draft} draft */
  #linkedContent(draft) {
    return contentOf(draft, (file) => this.#parts.get(file)?.links ?? []);
  }

  /**
   * Returns the header by which a reader that also gets the draft in one envelope shows it once.
   * @param {Draft} draft
   */
  #marksOf(draft) {
    return this.#whole && isSameDraft(this.#whole.draft, draft) ? { holdmail_repeats: this.#whole.digest } : {};
  }

  /**
   * Returns the guards for the next envelope of a draft in parts.
   * @param {Draft} draft
   */
  #guardsOf(draft) {
    return { isTooLate: () => this.isStale(draft), receipts: this.#receipts };
  }

  /**
   * @param {Payload} payload
   * @param {Attempt} attempt
   * @param {Omit<Guards, 'isLarge'>} guards
   */
  #post(payload, attempt, guards) {
    const isLarge = capacityOf(payload.envelope.length, this.#offer) > PART_CAPACITY;
    const deposit = (/** @type {Try} */ thisTry) => isLarge ? this.#compressor.depositLarge(payload, thisTry) : this.#compressor.deposit(payload, thisTry);
    return depositPatiently(deposit, attempt, { ...guards, isLarge });
  }

  /**
   * Returns the last letter if it has this content, and otherwise a new one.
   * @param {Draft} draft
   * @param {Content} content
   * @param {object} [marks]
   * @returns {Promise<Letter>}
   */
  async #letterFor(draft, content, marks) {
    const digest = await digestOf(toJSON(content));
    if (this.#letter?.digest === digest) return this.#letter;
    const sealing = await newSealing(this.#offer);
    if (this.#whole && isSameDraft(this.#whole.draft, draft)) sealing.id = this.#whole.id; // it proves that both have one sender
    return { draft, id: sealing.id, digest, envelope: await seal(content, this.#offer, marks, sealing), mayHaveArrived: false };
  }

  /**
   * @param {Letter} letter
   * @param {Attempt} attempt
   * @param {Omit<Guards, 'isLarge'>} guards
   */
  async #postLetter(letter, attempt, guards) {
    if (letter !== this.#letter) this.#dropLetter();
    this.#letter = letter;
    const outcome = await this.#post({ envelope: letter.envelope }, attempt, { ...guards, avoidsDoubt: !letter.mayHaveArrived });
    letter.mayHaveArrived ||= outcome.result !== 'refused';
    this.anyMayHaveArrived ||= letter.mayHaveArrived;
    return outcome;
  }

  /** Forgets the last letter. If it may have arrived, its parts go with it, because a part belongs to one letter. */
  #dropLetter() {
    if (this.mayHaveArrived) this.#dropParts();
    this.#letter = undefined;
  }

  #dropParts() {
    this.#parts = new WeakMap();
    this.#beginAgain();
  }

  /** Forgets what the relay has confirmed. */
  #beginAgain() {
    this.#uploads = new WeakMap();
    this.#receipts = [];
  }

  /** @param {Draft} draft */
  #confirmedBytes({ files }) {
    return files.reduce((sum, file) => sum + Math.min(file.size, PART_BYTES * (this.#uploads.get(file)?.confirmed ?? 0)), 0);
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
