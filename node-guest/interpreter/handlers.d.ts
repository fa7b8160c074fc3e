// The functions that a script defines, for the type check of `src/prelude.js`.

declare const onStart: OnStart | undefined;
declare const onMessage: OnMessage | undefined;
declare const onCommand: OnCommand | undefined;
