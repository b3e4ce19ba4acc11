/** What the engine offers to the bundle. */
interface Host {
  /** The generated bindings of each imported interface. */
  imports: Record<string, any>;
  /** The canonical ABI, on StarlingMonkey. A function returns the address of a result that has several fields. */
  abi: {
    memory: { buffer: ArrayBuffer };
    realloc(address: number, size: number, alignment: number, newSize: number): number;
    dealloc(address: number): void;
    functions: Record<string, (...parameters: (number | bigint)[]) => number>;
  };
  /** Returns the table of tools/lines.mjs. */
  lines(): string;
  /** Set by the bundle. */
  service: {
    prepare(isPreloaded: boolean): Promise<void>;
    exported(name: string): any;
  };
}

declare const $host: Host;

declare module "bookshop:host" {
  export const host: Host;
}
