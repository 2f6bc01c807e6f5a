// Brings a draft to the relay, in one envelope or in parts, and remembers how far the attempts have come.
/* global seal, utf8, digestOf, depositPatiently, currentOffer, Compressor, Flight, startClock, readRange, countParts, Parts, linkedData, PART_BYTES, LONGEST_LINK, PIECE_TYPE */
/* exported Transfer, renewLimits, messageLimit */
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
 * @typedef {object} Upload How far the parts of one file have come.
 * @property {() => number} age of the first part, in milliseconds
 * @property {number} confirmed the number of parts that the relay has confirmed
 * @property {Part[]} unconfirmed the sealed parts that follow those. A file that is held open gives each piece only once.
 */

const PART_CAPACITY = PART_BYTES + 2000; // a part has the name of its file twice
const PROXY_BYTES = 1e6; // an envelope of this size passes a proxy with its defaults
const MAX_EXTRA_POSTS = 16; // for files that do not fill their parts
const MAX_ENVELOPE_CAPACITY = 16 << 20; // the wallet has the same rule
const MAX_PART_AGE_MS = 24 * 3600_000; // a wallet, or a relay to which mail is forwarded, also keeps a part only for a time

/** @type {Outcome} */
const TOO_LARGE = { result: 'refused', advice: 'It is too large, with its text and the names of its files. Shorten the text, or send some files in another message.' };
const LOST_TWICE = 'The server has lost a part of the upload twice. Try again, and if that fails, tell the person who gave you the link.';
const STOPPED_UPLOAD = 'An unfinished upload from this page takes room until they read their mail, even if nothing new shows.';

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
  return Math.min(capacityOf(offer.uploadLimit, offer), MAX_ENVELOPE_CAPACITY);
}

/**
 * Returns how many bytes of text and files a message in parts can have, or 0.
 * @param {Offer} offer
 */
function partsLimit(offer) {
  const share = offer.rawParts ? 0.73 : 0.55; // of the room, which counts envelopes
  return PART_CAPACITY <= envelopeLimit(offer) ? Math.min(share * offer.room, 500e6) : 0;
}

/**
 * Returns how many bytes of text and files one message can have.
 * @param {Offer} offer
 */
function messageLimit(offer) {
  return Math.max(envelopeLimit(offer), partsLimit(offer));
}

/**
 * Updates the limits of an offer, if the relay tells them. The recipient never changes.
 * @param {Offer} offer
 * @param {AbortSignal} signal
 */
async function renewLimits(offer, signal) {
  const { uploadLimit, room, rawParts } = await currentOffer(signal) ?? offer;
  Object.assign(offer, { uploadLimit, room, rawParts });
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
 * Returns the size of a message's envelope, or slightly more.
 * @param {Draft} draft
 * @param {File[]} linked the files that go in parts
 * @param {Recipient} recipient
 */
function envelopeBytes({ body, files }, linked, { to, kid }) {
  const labels = utf8(JSON.stringify([to, body, files.map(({ name, type }) => [name, type || PIECE_TYPE])])).length;
  const contents = files.map((file) => linked.includes(file) ? 52 + countParts(file) * (LONGEST_LINK.length + 3) : file.size * 4 / 3);
  return contents.reduce((sum, bytes) => sum + 60 + bytes, 200 + labels) * 4 / 3 + kid.length + 600; // the numbers are for JSON and headers
}

/**
 * Returns the files that go in parts, in their order.
 * @param {Draft} draft
 * @param {Offer} offer
 * @param {number} maxBytes of the message's envelope
 */
function filesForParts(draft, offer, maxBytes) {
  const whole = envelopeBytes(draft, [], offer);
  const spareBytes = partsLimit(offer) - sizeOf(draft);
  const fitsWhole = whole <= maxBytes && sizeOf(draft) <= envelopeLimit(offer);
  const prefersWhole = whole <= PROXY_BYTES || !offer.rawParts; // without raw parts, the recipient may have another wallet
  if (spareBytes < 0 || (fitsWhole && prefersWhole)) return [];

  const linked = draft.files.filter(({ size }) => size > 0).sort((a, b) => b.size - a.size);
  const takesInline = offer.rawParts && maxBytes >= PROXY_BYTES;
  const inlineBytes = takesInline ? Math.min(PROXY_BYTES, 5 * spareBytes) : 0; // an inline file takes more room than its parts
  while (linked.length > 0 && envelopeBytes(draft, linked.slice(0, -1), offer) <= inlineBytes) linked.pop();
  const extraPosts = linked.reduce((sum, file) => sum + countParts(file), 0) - Math.ceil(bytesOf(linked) / PART_BYTES);
  return fitsWhole && extraPosts > MAX_EXTRA_POSTS ? [] : draft.files.filter((file) => linked.includes(file));
}

/**
 * Returns all of a draft but the contents of its files.
 * @param {Draft} draft
 */
function outlineOf({ body, files }) {
  return JSON.stringify([body, files.map(({ name, type, size }) => [name, type, size])]);
}

/**
 * Reports whether two files of one size are equal, as they are if the sender has chosen a file again. It reads no large file.
 * @param {File} a
 * @param {File | undefined} b
 */
async function isSameFile(a, b) {
  if (a === b || !b || a.size > MAX_ENVELOPE_CAPACITY) return a === b;
  const digests = Promise.all([a, b].map(async (file) => digestOf(await readRange(file, 0, file.size))));
  return digests.then(([first, second]) => first === second, () => false);
}

/**
 * The attempts to send one message. Its draft may change between them, until it may have arrived. From then on its bytes
 * never change, because the recipient recognises a repeat only by them.
 */
class Transfer {
  #offer;
  /** A copy of the offer for which the envelope and the parts were sealed. */
  #sealedFor;
  #compressor;
  /** @type {Draft} */
  #draft = { body: { content: '' }, files: [] };
  /** @type {File[]} The files of the draft that go in parts. */
  #linked = [];
  /** @type {Bytes | undefined} It has the text, the other files, and the links to the parts. */
  #envelope;
  /** The limit of that envelope at a proxy, which its refusal lowers. */
  #proxyBytes = Infinity;
  /** @type {WeakMap<File, Parts>} */
  #parts = new WeakMap();
  /** @type {WeakMap<File, Upload>} */
  #uploads = new WeakMap();
  /** @type {string[]} The newest receipts. Each stands only for those that its post has shown. A relay of release 12 gives none. */
  #receipts = [];
  mayHaveArrived = false;

  /** @param {Offer} offer whose limits may change between attempts */
  constructor(offer) {
    this.#offer = offer;
    this.#sealedFor = { ...offer };
    this.#compressor = new Compressor(offer);
  }

  /**
   * Reports whether a draft equals the one of the last attempt.
   * @param {Draft} draft
   */
  async has(draft) {
    if (outlineOf(draft) !== outlineOf(this.#draft)) return false;
    for (const [i, file] of draft.files.entries()) {
      if (!await isSameFile(file, this.#draft.files[i])) return false;
    }
    return true;
  }

  /**
   * Returns the fraction of a draft that the next attempt would not send again.
   * @param {Draft} draft
   */
  progressOf(draft) {
    const isOther = this.mayHaveArrived && outlineOf(draft) !== outlineOf(this.#draft);
    if (isOther || this.isStale || this.#confirmedBytes(draft.files) === 0) return 0;
    const linked = this.mayHaveArrived ? draft.files : filesForParts(draft, this.#offer, this.#maxBytes);
    return this.#confirmedBytes(linked) / bytesOf(draft.files);
  }

  /** Is true if the parts are too old for their message, which must leave the recipient time to fetch them. */
  get isStale() {
    return this.#age > Math.min(this.#offer.lifetime * 1000 / 2, MAX_PART_AGE_MS);
  }

  /**
   * Makes one attempt. The result is about the whole message. It throws an UnreadableFile if a file cannot be read.
   * @param {Draft} draft is ignored once the message may have arrived
   * @param {Attempt} attempt
   * @returns {Promise<Outcome>}
   */
  async send(draft, attempt) {
    if (!this.mayHaveArrived && !await this.#take(draft, attempt.signal)) return TOO_LARGE;
    const outcome = await this.#sendUntilKept(attempt);
    if (outcome.isOverProxyLimit && this.#linkMore()) return this.send(draft, attempt);
    if (outcome.result === 'stored') unfinishedBytes -= this.#confirmedBytes();
    return outcome.lacksRoom ? { ...outcome, advice: this.#adviceForRoom(outcome.advice) } : outcome;
  }

  /**
   * Chooses the shape of a draft, and reports whether the relay takes it.
   * @param {Draft} draft
   * @param {AbortSignal} signal
   */
  async #take(draft, signal) {
    if (!await this.has(draft)) [this.#draft, this.#envelope] = [draft, undefined];
    const mayNeedParts = envelopeBytes(draft, [], this.#offer) > Math.min(PROXY_BYTES, this.#maxBytes);
    const fresh = mayNeedParts && await currentOffer(signal); // the page may have been open for days
    if (fresh) this.#offer.rawParts = fresh.rawParts;
    this.#followOffer();
    this.#linked = filesForParts(this.#draft, this.#offer, this.#maxBytes);
    return sizeOf(draft) <= messageLimit(this.#offer) && envelopeBytes(this.#draft, this.#linked, this.#offer) <= this.#offer.uploadLimit;
  }

  /** Forgets what was sealed for another offer, except parts that the recipient still takes. */
  #followOffer() {
    if (JSON.stringify(this.#offer) !== JSON.stringify(this.#sealedFor)) this.#envelope = undefined;
    if (this.#sealedFor.rawParts && !this.#offer.rawParts) {
      this.#parts = new WeakMap();
      this.#beginAgain();
    }
    this.#sealedFor = { ...this.#offer };
  }

  /** Heeds that a proxy has refused the message's envelope for its size, and reports whether more files now go in parts. */
  #linkMore() {
    if (this.mayHaveArrived || !this.#envelope) return false;
    const maxBytes = Math.min(this.#maxBytes, this.#envelope.length - 1);
    if (filesForParts(this.#draft, this.#offer, maxBytes).length <= this.#linked.length) return false;
    [this.#proxyBytes, this.#envelope] = [maxBytes, undefined];
    return true;
  }

  /** @param {string} advice for any lack of room */
  #adviceForRoom(advice) {
    if (unfinishedBytes > this.#confirmedBytes()) return `${advice} ${STOPPED_UPLOAD}`;
    return this.#linked.length > 0 ? `${advice} If there was a stopped upload, it takes room until they read.` : advice; // an earlier page may have left it
  }

  /**
   * Posts all parts again, once, if the relay may have lost some. The message goes last, so that an unfinished upload is none.
   * @param {Attempt} attempt
   * @returns {Promise<Outcome>}
   */
  async #sendUntilKept(attempt) {
    if (this.isStale) this.#beginAgain();
    for (let round = 1; ; round++) {
      const outcome = await this.#sendParts(attempt) ?? await this.#sendMessage(attempt);
      if (!outcome.hasLostParts || this.#receipts.length === 0) return outcome;
      this.#beginAgain();
      unfinishedBytes = 0;
      if (round === 2) return { ...outcome, advice: LOST_TWICE };
    }
  }

  /**
   * @param {Attempt} attempt
   * @returns {Promise<Outcome>}
   */
  async #sendMessage(attempt) {
    this.#envelope ??= await seal(await this.#content(), this.#offer);
    const inParts = bytesOf(this.#linked) / bytesOf(this.#draft.files) || 0;
    const onProgress = (/** @type {number} */ fraction) => attempt.onProgress(inParts + (1 - inParts) * fraction);
    const outcome = await this.#post({ envelope: this.#envelope }, { ...attempt, onProgress }, { avoidsDoubt: !this.mayHaveArrived });
    this.mayHaveArrived ||= outcome.result !== 'refused';
    const mayHaveExpired = outcome.result === 'stored' && this.#age > this.#offer.lifetime * 1000;
    return mayHaveExpired ? { result: 'unknown', advice: 'The confirmation came so late that its files may have expired.' } : outcome;
  }

  /** @returns {Promise<Content>} */
  async #content() {
    const attachments = await Promise.all(this.#draft.files.map(async (file, i) => {
      const links = this.#linked.includes(file) && this.#parts.get(file)?.links;
      const data = links ? await linkedData(links) : { base64: await readRange(file, 0, file.size) };
      return { id: String(i + 1), filename: file.name, media_type: file.type || PIECE_TYPE, data };
    }));
    return { body: this.#draft.body, attachments };
  }

  /**
   * Posts the parts that the relay has not confirmed, and prepares the next one meanwhile. It returns the first failure.
   * @param {Attempt} attempt
   * @returns {Promise<Outcome | undefined>}
   */
  async #sendParts(attempt) {
    const flight = new Flight({ ...attempt, onProgress: (bytes) => attempt.onProgress((this.#confirmedBytes() + bytes) / bytesOf(this.#draft.files)) });
    try {
      for await (const { part, upload } of this.#unconfirmedParts()) {
        await this.#compressor.compress(part, () => flight.isIdle);
        await flight.awaitRoom();
        if (flight.failure) break;
        flight.begin(part.bytes, (own, turn) => this.#post(part, own, { turn }), ({ receipt }) => this.#confirm(upload, receipt));
      }
    } finally {
      await flight.end();
    }
    return flight.failure && { ...flight.failure, result: 'refused', isOverProxyLimit: false }; // no shape has smaller parts
  }

  /** Yields the parts that the relay has not confirmed, and seals each only when it is asked for. */
  async *#unconfirmedParts() {
    for (const file of this.#linked) {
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

  /**
   * @param {Payload} payload
   * @param {Attempt} attempt
   * @param {Pick<Guards, 'avoidsDoubt' | 'turn'>} guards
   */
  #post(payload, attempt, guards) {
    const isLarge = capacityOf(payload.envelope.length, this.#offer) > PART_CAPACITY;
    const deposit = (/** @type {Try} */ thisTry) => isLarge ? this.#compressor.depositLarge(payload, thisTry) : this.#compressor.deposit(payload, thisTry);
    return depositPatiently(deposit, attempt, { ...guards, isLarge, isTooLate: () => this.isStale, receipts: this.#receipts });
  }

  /** Forgets what the relay has confirmed. */
  #beginAgain() {
    this.#uploads = new WeakMap();
    this.#receipts = [];
  }

  #confirmedBytes(files = this.#linked) {
    return files.reduce((sum, file) => sum + Math.min(file.size, PART_BYTES * (this.#uploads.get(file)?.confirmed ?? 0)), 0);
  }

  /** The limit of the message's envelope. */
  get #maxBytes() {
    return Math.min(this.#offer.uploadLimit, this.#proxyBytes);
  }

  /** The milliseconds since the oldest part. */
  get #age() {
    return Math.max(0, ...this.#linked.map((file) => this.#uploads.get(file)?.age() ?? 0));
  }
}
