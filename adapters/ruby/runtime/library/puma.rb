# frozen_string_literal: true

# Applications require their server, though they rarely use it. The node takes its place.
require "#{Minicloud::ROOT}/runtime/minicloud/rack"
