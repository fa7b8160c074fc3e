// What the page's module has for tasks and challenges, in `web/src/run.rs`. Times are milliseconds.

export default function init(options?: { module_or_path: unknown }): Promise<unknown>;
export function mount(): void;
export function play(scenario: string, from: number, waits: boolean): void;
export function aim(property: string): void;
export function time(): number;
export function moves(): number;
export function violated(scenario: string, property: string): number | undefined;
export function reached(scenario: string, violates?: string, fact?: string): boolean;

// What it has for the inspector, in `web/src/page/inspector.rs`. Times are microseconds.

export function shownRun(): Uint8Array;
export function misses(): string;
export function failure(): string[];
export function logged(): string[];
export function describe(message: Uint8Array): string | undefined;
export function seek(event: bigint): void;
export function place(at: bigint): number;
