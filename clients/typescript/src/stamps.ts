// The latest stamp of the cluster that has responded first (HTP-7).

const STAMP = /^([0-9a-f]{16})-([0-9]{1,15})$/;
/** The cluster counts its time in steps. */
const MARGIN_MS = 250;

export class Stamps {
  private cluster?: string;
  private elapsedMs = 0;

  learn(header = ""): void {
    const found = STAMP.exec(header);
    if (found && (this.cluster ??= found[1]) === found[1]) this.elapsedMs = Number(found[2]);
  }

  /** Returns a stamp from before a request's first attempt, which was `ageMs` ago. */
  before(ageMs: number): string {
    if (this.cluster === undefined) return "0";
    return `${this.cluster}-${Math.max(0, this.elapsedMs - Math.ceil(ageMs) - MARGIN_MS)}`;
  }
}
