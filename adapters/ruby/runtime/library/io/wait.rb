# frozen_string_literal: true

# IO and Minicloud::Stream have the methods of this extension.
